# Traefik's dynamic configuration. Serves two data sets, and asks the bridge before each request.

http:
  routers:
    vaccinations:
      rule: PathPrefix(`/vaccinations/`)
      middlewares: [forget-user, authenticate, check-vaccinations]
      service: backend
      observability:
        accessLogs: true
    lawyers:
      rule: PathPrefix(`/lawyers/`)
      middlewares: [forget-user, authenticate, check-lawyers]
      service: backend
      observability:
        accessLogs: true

  middlewares:
    # Otherwise the log would keep the X-User of a caller that fails to authenticate.
    forget-user:
      headers:
        customRequestHeaders:
          X-User: ""
    authenticate:
      basicAuth:
        usersFile: /etc/traefik/consumers.htpasswd
        headerField: X-User
        removeHeader: true
    # An address ends in its router's name as the log spells it. Never set trustForwardHeader: callers could
    # then choose X-Forwarded-Uri.
    check-vaccinations:
      forwardAuth:
        address: http://127.0.0.1:7451/v1/check/api/vaccinations@file
        trustForwardHeader: false
        authRequestHeaders: [X-User, X-Purpose]
    check-lawyers:
      forwardAuth:
        address: http://127.0.0.1:7451/v1/check/api/lawyers@file
        trustForwardHeader: false
        authRequestHeaders: [X-User, X-Purpose]

  services:
    backend:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:8081
