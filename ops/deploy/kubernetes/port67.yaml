# Three nodes on the host networks of three machines. Clients and relay agents know the machines' addresses,
# so each node must stay on the machine with its volume: set storageClassName to a class of local disks.
#
# The StatefulSet has the update strategy OnDelete, and "dhcpctl cluster upgrade wait" decides when a pod may
# be deleted.
#
# These alternatives are worse:
#   - RollingUpdate: with "podManagementPolicy: Parallel", the controller deletes a pod without looking at the
#     pods with lower numbers, and ignores the disruption budget.
#   - maxUnavailable of 1: it has no effect without the feature gate MaxUnavailableStatefulSet.
#   - The policy OrderedReady: after all pods were down, the first pod never becomes ready, so no second pod
#     is created. The field cannot be changed in an existing StatefulSet.
#   - A preStop hook that waits: the pod is killed at the end of its grace period.
#
# The pods have the class system-node-critical, because the kubelet evicts every pod with a priority below two
# billion when a disk is full. A quota in the manifests lets the namespace use this class in clusters that
# restrict it. A node cannot leave its volume, so its pod also tolerates a machine that lacks resources, is
# not ready, or has lost contact with the API server.
#
# These alternatives are worse:
#   - Only the disruption budget: the kubelet ignores the budget, and so does the scheduler if it finds no
#     other place for a more important pod.
#   - A priority class of our own: its priority is at most one billion.
#   - system-cluster-critical: it does not protect a node from the kernel when memory runs out.
#   - A toleration for all taints: a pod would return to a machine immediately after "kubectl drain".
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: port67
  labels: {app.kubernetes.io/name: port67}
spec:
  replicas: 3
  serviceName: port67
  selector:
    matchLabels: {app.kubernetes.io/name: port67}
  # After all pods have stopped, no pod is ready until a second pod runs.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update deletes a healthy pod while another pod is down, which ends the quorum.
  # docs/operations/containers.md shows how to update. null removes a value that Kubernetes may have stored.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  minReadySeconds: 10
  template:
    metadata:
      labels: {app.kubernetes.io/name: port67}
    spec:
      hostNetwork: true
      dnsPolicy: Default
      automountServiceAccountToken: false
      enableServiceLinks: false # Their variables would be mistaken for node settings.
      # A node drains when it gets SIGTERM, so no preStop hook is needed.
      terminationGracePeriodSeconds: 60
      # No application displaces a critical pod, and the kubelet does not evict it when a disk is full.
      priorityClassName: system-node-critical
      # A node cannot move to another machine, so it stays and restarts on a machine that has problems.
      tolerations:
        - {key: node.kubernetes.io/disk-pressure, operator: Exists, effect: NoSchedule}
        - {key: node.kubernetes.io/memory-pressure, operator: Exists, effect: NoSchedule}
        - {key: node.kubernetes.io/pid-pressure, operator: Exists, effect: NoSchedule}
        - {key: node.kubernetes.io/not-ready, operator: Exists}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: port67}
      securityContext:
        runAsNonRoot: true
        runAsUser: 6767
        runAsGroup: 6767
        fsGroup: 6767
        # The policy Always would give the group access to the node's files at each start.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: port67
          image: port67
          args: [run, --wait]
          env:
            - name: PORT67_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ADDRESS
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - {name: PORT67_PEER_LISTEN, value: "$(ADDRESS):6701"}
            - {name: PORT67_ADMIN_LISTEN, value: "$(ADDRESS):6702"}
            - {name: PORT67_METRICS_LISTEN, value: ":6703"}
            # The parent folder belongs to the machine's root user, and a node must own its data folder.
            - {name: PORT67_DATA, value: /var/lib/port67/node}
          ports: # On the host network, these ports keep two nodes from running on the same machine.
            - {name: dhcp, containerPort: 67, hostPort: 67, protocol: UDP}
            - {name: peer, containerPort: 6701, hostPort: 6701}
            - {name: admin, containerPort: 6702, hostPort: 6702}
            - {name: metrics, containerPort: 6703, hostPort: 6703}
          # The node waits until it creates or joins a cluster. A restart after a day of waiting does no
          # harm.
          startupProbe:
            httpGet: {host: 127.0.0.1, port: 6703, path: /healthz}
            periodSeconds: 10
            failureThreshold: 8640
          livenessProbe:
            httpGet: {host: 127.0.0.1, port: 6703, path: /healthz}
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {host: 127.0.0.1, port: 6703, path: /readyz}
            periodSeconds: 5
          securityContext:
            readOnlyRootFilesystem: true
            # port67d has these as file capabilities. allowPrivilegeEscalation: false would disable them.
            capabilities: {drop: [ALL], add: [NET_BIND_SERVICE, NET_RAW, NET_ADMIN]}
          resources:
            requests: {cpu: 250m, memory: 256Mi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/port67}
            - {name: run, mountPath: /run/port67}
            - {name: config, mountPath: /etc/port67, readOnly: true}
      volumes:
        - name: run
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        - name: config
          configMap: {name: port67}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 4Gi}}
---
apiVersion: v1
kind: Service
metadata: {name: port67}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: port67}
  publishNotReadyAddresses: true # Prometheus must also find the nodes that have lost their quorum.
  ports: [{name: peer, port: 6701}, {name: metrics, port: 6703}]
---
# Draining a machine waits until the other nodes serve clients.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: port67}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: port67}
---
# Some clusters, such as GKE, admit critical pods only in a namespace that has a quota for them.
apiVersion: v1
kind: ResourceQuota
metadata: {name: port67}
spec:
  hard: {pods: "100"}
  scopeSelector:
    matchExpressions:
      - {scopeName: PriorityClass, operator: In, values: [system-node-critical]}
