# Gives FMP the machines that OpenTofu or Terraform has created:
#
#   tofu apply
#   tofu output -json fmp_nodes | fmp machines import

variable "workers" {
  description = "How many work nodes the cluster has."
  type        = number
  default     = 4
}

locals {
  network = "192.0.2.0/24"
  mains   = { for n in range(1, 4) : "main-${n}" => { role = "main", number = 100 + n } }
  workers = { for n in range(1, var.workers + 1) : "work-${n}" => { role = "work", number = 110 + n } }
  nodes   = merge(local.mains, local.workers)
}

# Write the resource of your provider here, such as vsphere_virtual_machine or
# openstack_compute_instance_v2. This one creates nothing, and needs no provider.
resource "terraform_data" "machine" {
  for_each = local.nodes
  input    = { address = cidrhost(local.network, each.value.number) }
}

output "fmp_nodes" {
  value = {
    for name, node in local.nodes : name => {
      role    = node.role
      address = terraform_data.machine[name].output.address
      # Add `host_key` if your provider knows the machine's public SSH key.
      ssh = { user = "admin" }
    }
  }
}
