package muniment

import (
	"fmt"
	"time"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// Message returns the record as its generated message, for example to store it. Its lists are sorted. It lacks
// what a client adds: the schema version, the ledger ID and the submitter.
func (r Record) Message() (*munimentv1.Record, error) {
	var e encoder
	message := r.toMessage(&e)
	if e.err != nil {
		return nil, fmt.Errorf("muniment: %w", e.err)
	}
	return message, nil
}

// RecordFromMessage is the inverse of [Record.Message].
func RecordFromMessage(message *munimentv1.Record) (Record, error) {
	if message.GetBody() == nil {
		return Record{}, fmt.Errorf("muniment: %w: the message has no body of a known kind", ErrInvalidRecord)
	}
	record := *recordFromMessage(message)
	if message.OccurredAt == nil {
		record.OccurredAt = time.Time{}
	}
	return record, nil
}
