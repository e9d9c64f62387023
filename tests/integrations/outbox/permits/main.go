// Command permits is a provider's service in the province scenario. Permits.java is the same in Java.
//
//	permits CONTEXTS CONTEXT RECORD...
//
// It asks for a permit for each RECORD, which is in Base64, all at the same time. It then prints a line for each, in
// their order: the permit's leaf, or "denied".
package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

func main() {
	config := must(muniment.LoadContext(os.Args[1], os.Args[2]))
	client := must(muniment.New(config))

	records := os.Args[3:]
	results := make([]string, len(records))
	var callers sync.WaitGroup
	for i, encoded := range records {
		callers.Go(func() { results[i] = ask(client, decode(encoded)) })
	}
	callers.Wait()

	check(client.Close())
	for _, result := range results {
		fmt.Println(result)
	}
}

func decode(encoded string) muniment.Record {
	var message munimentv1.Record
	check(proto.Unmarshal(must(base64.StdEncoding.DecodeString(encoded)), &message))
	return must(muniment.RecordFromMessage(&message))
}

func ask(client *muniment.Client, planned muniment.Record) string {
	permit, err := client.Permit(context.Background(), planned)
	if _, isDenied := errors.AsType[*muniment.DeniedError](err); isDenied {
		return "denied"
	}

	check(err)
	return fmt.Sprint(permit.Result.Leaf)
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
