# A cluster has three voters, whatever its size, and needs two of them. Draining nodes evicts one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: __name__
  labels:
    app.kubernetes.io/name: __name__
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: __name__
