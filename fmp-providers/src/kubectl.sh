# Settings for kubectl, for every script that uses it on a main. `config` is the kubeconfig with all rights.

config=/etc/kubernetes/super-admin.conf
# The user in admin.conf has no rights until its ClusterRoleBinding is applied. Before Kubernetes 1.29 there is only admin.conf, and
# during the upgrade to 1.29 the new kubeconfig may exist before its certificate.
[ -f "$config" ] && [ -f /etc/kubernetes/pki/super-admin.crt ] || config=/etc/kubernetes/admin.conf
# By default, kubectl stores the API's list of kinds in the home directory and uses it for six hours. Here it can't store anything,
# so it leaves no files on the host and always knows the current kinds.
export HOME=/root KUBECACHEDIR=/dev/null
# An administrator's file ~/.kube/kuberc could change the defaults of commands. With `delete --interactive`, kubectl would delete
# nothing and still succeed.
export KUBERC=off
