package verify_test

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"os"

	"muniment.example/muniment/verify"
)

func ExampleTrust_VerifyReceipt() {
	text, err := os.ReadFile("testdata/receipt.txt")
	if err != nil {
		log.Fatal(err)
	}
	trustFile := "testdata/trust.json"

	trust, err := verify.LoadTrust(trustFile)
	if err != nil {
		log.Fatal(err)
	}
	receipt, err := trust.VerifyReceipt(text)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("bureau", receipt.Submitter, "recorded this by", receipt.Checkpoint.ExistedBy)

	_, err = trust.VerifyReceipt(bytes.Replace(text, []byte("\nindex "), []byte("\nindex 1"), 1))
	if failure, ok := errors.AsType[*verify.Error](err); ok {
		fmt.Println("with another index:", failure.Outcome, "at step", failure.Step)
	}
	// Output:
	// bureau 2 recorded this by 2026-09-21 14:13:21.999 +0000 UTC
	// with another index: tampered at step inclusion
}
