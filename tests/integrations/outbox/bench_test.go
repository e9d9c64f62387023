package outbox_test

import (
	"net"
	"testing"
	"time"

	"muniment.example/muniment/munimenttest"
)

const roundTrip = 30 * time.Millisecond

// BenchmarkRelay measures how fast one relay works off a backlog, at a distance from a ledger of three members. The
// database is near. `cargo xtask bench outbox` runs it.
func BenchmarkRelay(b *testing.B) {
	contexts := munimenttest.Start(b, munimenttest.WithMembers(3)).ContextsFile()
	var edits []string
	for _, endpoint := range loadConfig(b, contexts, "hefei").Endpoints {
		edits = append(edits, endpoint, startDelayingProxy(b, endpoint))
	}
	for dialect := range tables {
		for _, language := range languages {
			b.Run(dialect+"/"+language, func(b *testing.B) {
				s := newPortableScene(b, dialect, contexts)
				s.startRelay(language, edits...)
				// The first rows open the connections, fetch the ledger's time, and have the JVM compile the relay.
				s.commit(s.accesses(b.N)...)
				s.awaitNone("state = 'waiting'")
				s.commit(s.accesses(b.N)...)
				b.ResetTimer()
				eventually(b, "the last row", func() bool {
					return s.value("SELECT state FROM "+s.table+" ORDER BY id DESC LIMIT 1") == "sent"
				})
				s.awaitNone("state = 'waiting'")
				b.StopTimer()
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
				s.verify(0, 0)
			})
		}
	}
}

// startDelayingProxy returns a loopback address that leads to a member, half a round trip later in each direction.
func startDelayingProxy(t testing.TB, member string) string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			far, err := net.Dial("tcp", member)
			if err != nil {
				near.Close()
				continue
			}
			go copyDelayed(far, near)
			go copyDelayed(near, far)
		}
	}()
	return listener.Addr().String()
}

func copyDelayed(to, from net.Conn) {
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	underWay := make(chan chunk, 4096)
	go func() {
		defer close(underWay)
		buffer := make([]byte, 64<<10)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			underWay <- chunk{append([]byte{}, buffer[:n]...), time.Now().Add(roundTrip / 2)}
		}
	}()
	defer to.Close()
	for next := range underWay {
		time.Sleep(time.Until(next.due))
		_, _ = to.Write(next.bytes) // The other direction sees the failure, and closes from.
	}
}
