package muniment_test

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"muniment.example/muniment/internal/testenv"
)

// grpcurl needs no library: it learns the schema from the member.
func TestGrpcurlListsEncodesSubmitsAndReadsByReflection(t *testing.T) {
	t.Parallel()
	program, config := testenv.Variable(t, "MUNIMENT_GRPCURL"), configOf(t, sharedDir(t), "hefei")
	type object = map[string]any
	grpcurl := func(request object, verb string) []byte {
		command := exec.CommandContext(within(t, patience), program,
			"-cacert", filepath.Join(sharedDir(t), "hefei", "ca.pem"), "-cert", config.Certificate, "-key", config.Key,
			"-connect-timeout", "60", "-d", "@", config.Endpoints[0], verb)
		var stderr bytes.Buffer
		command.Stdin, command.Stderr = bytes.NewReader(must(json.Marshal(request))(t)), &stderr
		output, err := command.Output()
		if err != nil {
			t.Fatalf("grpcurl %s: %v\n%s", verb, err, &stderr)
		}
		return output
	}
	call := func(method string, request object) (response object) {
		check(t, json.Unmarshal(grpcurl(request, "muniment.v1.LedgerService/"+method), &response))
		return response
	}
	client := sharedClient(t)
	cosignedLeaf(t) // The ledger has a leader, and the next leaf is not 0, which JSON omits.

	services := strings.Fields(string(grpcurl(nil, "list")))
	for _, want := range []string{"muniment.v1.LedgerService", "muniment.admin.v1.ClusterService", "grpc.health.v1.Health"} {
		if !slices.Contains(services, want) {
			t.Errorf("%s is not among %q", want, services)
		}
	}
	encoded := call("EncodeRecord", object{"record": object{
		"actor":      object{"system": "system:exchange-gateway"},
		"occurredAt": object{"fromMs": time.Now().UnixMilli()},
		"accessExecuted": object{
			"side": "SIDE_PROVIDER", "exchange": "grpcurl", "provider": "bureau:hefei", "consumer": "bureau:bozhou",
			"dataSet": "catalogue:307009001/15",
		},
	}})
	submitted := call("Submit", object{
		"requestId": encoded["requestId"], "record": encoded["record"], "waitFor": "LEVEL_COSIGNED",
	})["submitted"].(object)
	read := call("GetRecord", object{"recordDigest": encoded["recordDigest"], "decode": true})["record"].(object)
	exchange := read["record"].(object)["accessExecuted"].(object)["exchange"]
	if submitted["receipt"] == nil || read["leafIndex"] != submitted["leafIndex"] || exchange != "grpcurl" {
		t.Fatalf("submitted %v, read %v", submitted, read)
	}
	entry := must(client.Get(t.Context(), must(strconv.ParseUint(read["leafIndex"].(string), 10, 64))(t)))(t)
	if exchangeOf(entry.Record) != "grpcurl" || !entry.Proven {
		t.Errorf("the client reads %+v", entry)
	}
}
