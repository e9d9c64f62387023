module muniment.example/muniment

go 1.27.0

require (
	filippo.io/edwards25519 v1.2.0
	github.com/BurntSushi/toml v1.6.0
	github.com/emmansun/gmsm v0.45.7
	github.com/gofrs/flock v0.13.2
	github.com/transparency-dev/merkle v0.0.2
	github.com/zeebo/blake3 v0.3.0
	golang.org/x/net v0.65.0
	golang.org/x/text v0.45.0
	google.golang.org/genproto/googleapis/rpc v0.0.0-20261221170044-6871568f69e5
	google.golang.org/grpc v1.86.0
	google.golang.org/protobuf v1.36.12
)

require golang.org/x/sys v0.51.0 // indirect
