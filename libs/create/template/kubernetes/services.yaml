# Gives each member a stable host name. The names must resolve before the pods are ready, or the cluster never forms.
apiVersion: v1
kind: Service
metadata:
  name: __name__-members
  labels:
    app.kubernetes.io/name: __name__
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: __name__
  ports:
    - name: members
      port: 8443
      targetPort: members
    - name: metrics
      port: 9464
      targetPort: metrics
---
# Sends clients to the pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: __name__
  labels:
    app.kubernetes.io/name: __name__
spec:
  selector:
    app.kubernetes.io/name: __name__
  ports:
    - name: http
      port: 80
      targetPort: http
