# shellcheck shell=bash
# What the tests of a deployed console share. They have no identity provider: explorer/tests/browser tests the login.

oauth2_proxy=$(realpath --canonicalize-missing "$(dirname "${BASH_SOURCE[0]}")/../../../target/oauth2-proxy/bin/oauth2-proxy")
has_proxy() { [ -x "$oauth2_proxy" ]; }

web_certificate() { # DIRECTORY
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -days 90 -subj /CN=console \
    -addext subjectAltName=DNS:console.example -keyout "$1/web.key" -out "$1/web.pem"
}

# The proxy then starts without a provider, and passes /app.css on without a person, which the console refuses.
without_provider() { # BUREAU-DIRECTORY
  cat >>"$1/console/oauth2-proxy.toml" <<END
skip_oidc_discovery = true
login_url = "https://127.0.0.1:9/login"
redeem_url = "https://127.0.0.1:9/token"
oidc_jwks_url = "https://127.0.0.1:9/keys"
skip_auth_routes = ["^/app.css$"]
END
}

guards() { # CURL...: a curl that reaches console.example
  "$@" --silent --show-error --include https://console.example/ | grep --ignore-case '^location: .*code_challenge_method=S256.*nonce=' &&
    "$@" --silent --include --data '{}' --header 'X-Forwarded-User: boss' https://console.example/api/context | grep '^HTTP/.* 401' &&
    "$@" --silent --header 'X-Forwarded-User: boss' https://console.example/app.css | grep 'exactly one person'
}
