// The path is below the library's, so that the tests may import its internal packages.
module muniment.example/muniment/tests/integrations/outbox

go 1.27.0

require (
	github.com/go-sql-driver/mysql v1.11.0
	github.com/lib/pq v1.12.3
)

require filippo.io/edwards25519 v1.2.0 // indirect
