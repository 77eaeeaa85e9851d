# Needs the secret: kubectl create secret generic __name__ --from-file=secret
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: __name__
  labels:
    app.kubernetes.io/name: __name__
spec:
  # Further pods join by themselves. Before you lower this number, remove the members from the cluster.
  replicas: 3
  serviceName: __name__-members
  # A pod is not ready without the others, so they must start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: __name__
  template:
    metadata:
      labels:
        app.kubernetes.io/name: __name__
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Covers preStop, the handover, the requests in flight and the shutdown hooks.
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # The default would make the private keys group-writable at every start.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Make this a requirement if you have enough nodes. Two voters on one node fail together.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: __name__
      containers:
        - name: __name__
          image: registry.example.com/__name__:0.1.0
          env:
            - name: MICROCLUSTER_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: MICROCLUSTER_ADDRESS
              value: $(MICROCLUSTER_NAME).__name__-members:8443
            # Leave this list unchanged when you scale.
            - name: MICROCLUSTER_FOUNDERS
              value: >-
                __name__-0=__name__-0.__name__-members:8443,
                __name__-1=__name__-1.__name__-members:8443,
                __name__-2=__name__-2.__name__-members:8443
            - name: MICROCLUSTER_SECRET_FILE
              value: /etc/__name__/secret
            - name: MICROCLUSTER_LOG_FORMAT
              value: json
          ports:
            - name: http
              containerPort: 3000
            - name: members
              containerPort: 8443
            - name: metrics
              containerPort: 9464
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod with an unmarked migration waits for the others. It fails /readyz, which would halt the rollout.
          readinessProbe:
            httpGet:
              path: /rolloutz
              port: metrics
            periodSeconds: 1
            timeoutSeconds: 3
            failureThreshold: 2
          lifecycle:
            # Keeps serving until the Service has stopped sending new connections.
            preStop:
              sleep:
                seconds: 3
          # A member holds the whole database in memory. Plan for 2.5 times the database, plus 0.3 GB.
          # This is enough for a database of 300 MB. A member rejects new rows before it outgrows its limit.
          resources:
            requests:
              cpu: 250m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            # The image keeps its state in the private subdirectory "state".
            - name: data
              mountPath: /var/lib/__name__
            - name: secret
              mountPath: /etc/__name__
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: secret
          secret:
            secretName: __name__
            # 0440. The file belongs to root and to fsGroup.
            defaultMode: 288
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 5Gi
