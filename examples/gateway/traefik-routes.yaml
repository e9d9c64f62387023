# Traefik's dynamic configuration. Serves two data sets, and asks the bridge before each request.

http:
  # Write all rules in this form: where one route lies below another, Traefik takes the longer rule.
  routers:
    vaccinations:
      rule: Path(`/vaccinations`) || PathPrefix(`/vaccinations/`)
      middlewares: [overwrite, authenticate, check-vaccinations]
      service: backend
      observability:
        accessLogs: true
    lawyers:
      rule: Path(`/lawyers`) || PathPrefix(`/lawyers/`)
      middlewares: [overwrite, authenticate, check-lawyers]
      service: backend
      observability:
        accessLogs: true

  middlewares:
    # The log has these headers, so no caller may choose them.
    overwrite:
      headers:
        customRequestHeaders:
          X-User: ""
          Muniment-Check: decision=unchecked
          Muniment-Exchange: ""
    authenticate:
      basicAuth:
        usersFile: /etc/traefik/consumers.htpasswd
        headerField: X-User
        removeHeader: true
    # An address ends in its router's name as the log spells it. Never set trustForwardHeader: callers could
    # then choose X-Forwarded-Uri. The consumer needs the cookies to report its side.
    check-vaccinations:
      forwardAuth:
        address: http://127.0.0.1:7451/v1/check/api/vaccinations@file
        trustForwardHeader: false
        authRequestHeaders: [X-User, X-Purpose, Muniment-Request-Id]
        authResponseHeaders: [Muniment-Check, Muniment-Exchange]
        addAuthCookiesToResponse: [muniment_check, muniment_id]
    check-lawyers:
      forwardAuth:
        address: http://127.0.0.1:7451/v1/check/api/lawyers@file
        trustForwardHeader: false
        authRequestHeaders: [X-User, X-Purpose, Muniment-Request-Id]
        authResponseHeaders: [Muniment-Check, Muniment-Exchange]
        addAuthCookiesToResponse: [muniment_check, muniment_id]

  services:
    backend:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:8081
