# The routes of the script, for the public. Only the Service tidelock-routes belongs behind an Ingress.
# It uses the default IngressClass. The Secret tidelock-ingress has the certificate for the host.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: tidelock
spec:
  tls:
    - hosts: [&host shop.example.com] # your host name
      secretName: tidelock-ingress
  rules:
    - host: *host
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: tidelock-routes, port: {name: routes}}
