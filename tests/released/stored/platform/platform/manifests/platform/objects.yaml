---
{
  "apiVersion": "apps/v1",
  "kind": "Deployment",
  "metadata": {
    "name": "web",
    "namespace": "fmp"
  },
  "spec": {
    "selector": {
      "matchLabels": {
        "app": "web"
      }
    },
    "template": {
      "metadata": {
        "labels": {
          "app": "web"
        }
      },
      "spec": {
        "containers": [
          {
            "envFrom": [
              {
                "secretRef": {
                  "name": "web"
                }
              }
            ],
            "image": "registry.example.org/shop/web:1",
            "name": "web"
          }
        ]
      }
    }
  }
}
---
{
  "apiVersion": "batch/v1",
  "kind": "Job",
  "metadata": {
    "name": "install",
    "namespace": "fmp"
  },
  "spec": {
    "template": {
      "spec": {
        "containers": [
          {
            "image": "registry.example.org/shop/web:1",
            "name": "install"
          }
        ],
        "restartPolicy": "Never"
      }
    }
  }
}
---
{
  "apiVersion": "v1",
  "kind": "Service",
  "metadata": {
    "name": "web",
    "namespace": "fmp"
  },
  "spec": {
    "ports": [
      {
        "port": 80
      }
    ],
    "selector": {
      "app": "web"
    }
  }
}
