# The virtual address of a Kubernetes control plane with three hosts. Read deploy/README.md first.
# Change what has an arrow (<-).

apiVersion: v1
kind: ConfigMap
metadata:
  name: solovip
  namespace: kube-system
data:
  solovip.conf: |
    cluster control-plane {
        node cp1 10.0.0.11           # <- the hosts of the control plane
        node cp2 10.0.0.12
        node cp3 10.0.0.13
        mesh_port 7950               # MetalLB uses 7946
        key_file /etc/solovip/mesh.key
    }

    # The address moves away from an API server that is not ready. If none is, it stays.
    # A server that wants a login answers 401. That passes, and shows only that the server answers.
    guard api {
        health https://127.0.0.1:6443/readyz status_code 200-401
        health_timeout 3
    }

    vrrp_instance VI_1 {
        state BACKUP
        nopreempt
        interface eth0               # <-
        virtual_router_id 51
        priority 100
        advert_int 1
        virtual_ipaddress {
            10.0.0.100/24            # <- controlPlaneEndpoint
        }
    }
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: solovip
  namespace: kube-system
  labels: {app: solovip}
spec:
  selector:
    matchLabels: {app: solovip}
  # One host after the other, and the next one only when the last one could take over again.
  minReadySeconds: 5
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 1}
  template:
    metadata:
      labels: {app: solovip}
    spec:
      hostNetwork: true
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations:
        - operator: Exists
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      # Time to hand the address over.
      terminationGracePeriodSeconds: 30
      containers:
        - name: solovip
          image: registry.example.com/solovip:1   # <- the release's image, in your registry
          args: [node]
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [NET_ADMIN, NET_RAW, IPC_LOCK]
          # Fails only if the node here does not answer.
          livenessProbe:
            exec: {command: [/usr/bin/solovip, status, --alive]}
            initialDelaySeconds: 10
            timeoutSeconds: 5
          # Fails if the node here could not take the address over. It does not fail because another pod is away: Kubernetes replaces all
          # pods that are not ready at once.
          readinessProbe:
            exec: {command: [/usr/bin/solovip, status, --ready]}
            timeoutSeconds: 5
          # No limits: a node that has to wait for the processor loses the address.
          resources:
            requests: {cpu: 50m, memory: 100Mi}
          volumeMounts:
            - {name: configuration, mountPath: /etc/solovip, readOnly: true}
            - {name: run, mountPath: /run/solovip}
            - {name: state, mountPath: /var/lib/solovip}
      volumes:
        - name: configuration
          projected:
            defaultMode: 0400
            sources:
              - configMap: {name: solovip}
              # solovip keygen -o mesh.key
              # kubectl -n kube-system create secret generic solovip --from-file=mesh.key
              - secret: {name: solovip}
        # A node that starts cleans up what its predecessor left, and needs both directories for that.
        - name: run
          hostPath: {path: /run/solovip, type: DirectoryOrCreate}
        - name: state
          hostPath: {path: /var/lib/solovip, type: DirectoryOrCreate}
