package muniment_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/munimenttest"
	"muniment.example/muniment/verify"
)

func Example() {
	ctx := context.Background()
	ledger, err := munimenttest.Launch(ctx, munimenttest.WithMembers(1))
	if err != nil {
		log.Fatal(err)
	}
	defer ledger.Close()
	contextsFile := ledger.ContextsFile()

	client, err := muniment.Open(contextsFile, "hefei")
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	result, err := client.Submit(ctx, muniment.Record{
		Actor: muniment.Actor{System: "system:exchange-gateway"},
		Body: muniment.AccessExecuted{
			Side:     muniment.SideProvider,
			Exchange: "exchange-1",
			Provider: "bureau:hefei",
			Consumer: "bureau:bozhou",
			DataSet:  "catalogue:307009001/15",
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("proven:", result.Proven, "flags:", result.Flags)
	// Output: proven: true flags: A01 (no authorisation cited)
}

// An outboxRow is a row of a table that a service fills in its own transactions.
type outboxRow struct {
	Position uint64
	Created  time.Time
	Access   muniment.AccessExecuted
}

func ExampleClient_SubmitStream() {
	ctx, client := context.Background(), exampleClient()
	defer client.Close()
	unsent := []outboxRow{{0, time.Now(), muniment.AccessExecuted{
		Side: muniment.SideProvider, Exchange: "exchange-2",
		Provider: "bureau:hefei", Consumer: "bureau:bozhou", DataSet: "catalogue:307009001/15",
	}}}
	markSent := func(result muniment.Result) { fmt.Println("duplicate:", result.Duplicate) }

	// The second pass stands for a restart before the rows were marked.
	for range 2 {
		records := func(yield func(muniment.Record) bool) {
			for _, row := range unsent {
				if !yield(muniment.Record{
					Stream: "gateway-outbox", Sequence: row.Position, OccurredAt: row.Created,
					Actor: muniment.Actor{System: "system:exchange-gateway"}, Body: row.Access,
				}) {
					return
				}
			}
		}
		for result, err := range client.SubmitStream(ctx, records) {
			if err != nil {
				log.Fatal(err)
			}
			markSent(result)
		}
	}
	// Output:
	// duplicate: false
	// duplicate: true
}

func ExampleClient_Watch() {
	ctx, client := context.Background(), exampleClient()
	defer client.Close()
	published, err := client.Submit(ctx, muniment.Record{Body: muniment.CataloguePublished{
		DataSet: "catalogue:307009001/16", Provider: "bureau:hefei", Title: "Notaries",
		ShareClass: muniment.ShareClassUnconditional,
	}})
	if err != nil {
		log.Fatal(err)
	}
	next := published.Leaf

	query := muniment.Query{From: next, Kinds: []muniment.Kind{muniment.KindCataloguePublished}}
	for entry, err := range client.Watch(ctx, query) {
		if err != nil {
			log.Fatal(err)
		}
		if entry.Record != nil {
			fmt.Println(entry.Record.Body.(muniment.CataloguePublished).Title)
		}
		next = entry.Leaf + 1 // Store it to resume after a restart.
		if next > published.Leaf {
			break
		}
	}
	// Output: Notaries
}

func ExampleClient_Query() {
	ctx, client := context.Background(), exampleClient()
	defer client.Close()
	if _, err := client.Submit(ctx, access("exchange-3")); err != nil {
		log.Fatal(err)
	}
	file := new(bytes.Buffer)

	question := muniment.Question{Providers: []string{"bureau:hefei"}, Exchanges: []string{"exchange-3"}}
	answer, err := client.Query(ctx, question, muniment.SaveTo(file))
	if err != nil {
		log.Fatal(err)
	}
	for entry, err := range answer.Entries(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(entry.Kind, entry.Flags)
	}

	saved, err := client.Trust().VerifyAnswer(file, nil)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("complete:", answer.Complete(), "for", saved.Question.Exchanges)
	// Output:
	// KIND_ACCESS_EXECUTED A01 (no authorisation cited)
	// complete: true for [exchange-3]
}

func ExampleWithCertificate() {
	ledger, err := launchShared()
	if err != nil {
		log.Fatal(err)
	}
	files, err := muniment.LoadContext(ledger.ContextsFile(), "hefei")
	if err != nil {
		log.Fatal(err)
	}
	// The files stand for a secret store.
	secret := func(name string) []byte {
		content, err := os.ReadFile(name)
		if err != nil {
			log.Fatal(err)
		}
		return content
	}
	endpoints, chainPEM, keyPEM := files.Endpoints[:1], secret(files.Certificate), secret(files.Key)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(secret(files.Authorities[0].CA))
	trust, err := verify.ParseTrust(secret(files.Trust))
	if err != nil {
		log.Fatal(err)
	}

	client, err := muniment.New(muniment.Config{Endpoints: endpoints, Bureau: 1},
		muniment.WithTrust(trust),
		muniment.WithCertificate(func() (tls.Certificate, error) { return tls.X509KeyPair(chainPEM, keyPEM) }),
		muniment.WithAuthorities(func() (map[string]*x509.CertPool, error) {
			return map[string]*x509.CertPool{"hefei.dev.anhui.example": roots}, nil
		}))
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	result, err := client.Submit(ctx, access("exchange-4"))
	fmt.Println(result.Proven, err)
	// Output: true <nil>
}

func ExampleClient_Resume() {
	ctx, client := context.Background(), exampleClient()
	defer client.Close()
	record := muniment.Record{Body: muniment.AuthorisationRevoked{Authorisation: 1 << 40}}

	_, err := client.Submit(ctx, record)
	if unknown, ok := errors.AsType[*muniment.UnknownOutcomeError](err); ok {
		_, err = client.Resume(ctx, unknown)
	}
	if errors.Is(err, muniment.ErrDecisionRefused) {
		fmt.Println("the ledger's state does not allow this decision")
	}
	// Output: the ledger's state does not allow this decision
}
