// This example shares a data set between two bureaus, and proves the access offline.
//
// Start a ledger with `munimentd dev --data DIR`, then run:
//
//	go mod edit -replace muniment.example/muniment=ARCHIVE/clients/go
//	go run . DIR/contexts.toml
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/verify"
)

const (
	provider = "bureau:hefei"
	consumer = "bureau:bozhou"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: go run . CONTEXTS_FILE")
	}
	if err := run(context.Background(), os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, contextsFile string) error {
	config, err := muniment.LoadContext(contextsFile, "hefei")
	if err != nil {
		return err
	}
	client, err := muniment.New(config)
	if err != nil {
		return err
	}
	defer client.Close()

	// A data set is published once, so each run uses a new one.
	dataSet := fmt.Sprintf("catalogue:307009001/%d", time.Now().UnixNano())
	if err := share(ctx, client, dataSet); err != nil {
		return err
	}
	receipt, err := access(ctx, client, dataSet)
	if err != nil {
		return err
	}
	return audit(config.Trust, receipt)
}

// share publishes a data set and grants access to one of its items.
func share(ctx context.Context, client *muniment.Client, dataSet string) error {
	published, err := client.Submit(ctx, muniment.Record{Body: muniment.CataloguePublished{
		DataSet:    dataSet,
		Provider:   provider,
		Title:      "Practising lawyers",
		Items:      []muniment.Item{{Code: "status"}, {Code: "address"}},
		ShareClass: muniment.ShareClassConditional,
	}})
	if err != nil {
		return fmt.Errorf("publish: %w", err)
	}
	fmt.Printf("published %s as leaf %d\n", dataSet, published.Leaf)

	grant, err := client.Submit(ctx, muniment.Record{Body: muniment.AuthorisationGranted{
		Grantor:  provider,
		Grantee:  consumer,
		DataSets: []string{dataSet},
		Items:    []string{"status"},
		Valid:    muniment.Period{From: time.Now(), To: time.Now().AddDate(1, 0, 0)},
	}})
	if err != nil {
		return fmt.Errorf("grant: %w", err)
	}
	fmt.Printf("granted access as leaf %d\n", grant.Leaf)
	return nil
}

// access records an access before it is served. It returns the text of the receipt.
func access(ctx context.Context, client *muniment.Client, dataSet string) ([]byte, error) {
	planned := muniment.Record{
		Actor: muniment.Actor{System: "system:exchange-gateway"},
		Body: muniment.AccessExecuted{
			Side:     muniment.SideProvider,
			Exchange: rand.Text(),
			Provider: provider,
			Consumer: consumer,
			DataSet:  dataSet,
			Items:    []string{"status"},
			Rows:     1,
		},
	}

	// The client finds the grant, and the ledger appends the record only if that grant allows it.
	permit, err := client.Permit(ctx, planned)
	if denied, ok := errors.AsType[*muniment.DeniedError](err); ok {
		return nil, fmt.Errorf("the access is not allowed: %v", denied.Flags)
	}
	if err != nil {
		return nil, fmt.Errorf("record the access: %w", err)
	}
	fmt.Printf("recorded the access as leaf %d, flags: %v\n", permit.Result.Leaf, permit.Result.Flags)

	// Serve the data here. If that fails, call permit.NotServed.
	return permit.Result.Receipt.Text, nil
}

// audit does what an auditor would do later, with only the trust file and the receipt.
func audit(trustFile string, text []byte) error {
	trust, err := verify.LoadTrust(trustFile)
	if err != nil {
		return err
	}
	receipt, err := trust.VerifyReceipt(text)
	if err != nil {
		return err
	}
	fmt.Printf("receipt verified: leaf %d of %s existed by %s\n",
		receipt.Index, trust.Origin(), receipt.Checkpoint.ExistedBy.Format(time.RFC3339))
	return nil
}
