package muniment

import (
	"fmt"
	"time"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// An encoder converts native values to those of the schema, and keeps the first error.
type encoder struct {
	err error
}

func (e *encoder) fail(format string, args ...any) {
	if e.err == nil {
		e.err = fmt.Errorf("%w: %s", ErrInvalidRecord, fmt.Sprintf(format, args...))
	}
}

// time converts the zero time to 0.
func (e *encoder) time(t time.Time) uint64 {
	if t.IsZero() {
		return 0
	}
	if t.UnixMilli() < 0 {
		e.fail("the time %v is before 1970", t)
	}
	return uint64(t.UnixMilli())
}

func (e *encoder) period(p Period) *munimentv1.Period {
	return &munimentv1.Period{FromMs: e.time(p.From), ToMs: e.time(p.To)}
}

func (e *encoder) optionalPeriod(p *Period) *munimentv1.Period {
	if p == nil {
		return nil
	}
	return e.period(*p)
}

func leafMessage(index *uint64) *munimentv1.Leaf {
	if index == nil {
		return nil
	}
	return &munimentv1.Leaf{Index: *index}
}

func fromMillis(ms uint64) time.Time { return time.UnixMilli(int64(ms)).UTC() }

// optionalTime converts 0 to the zero time.
func optionalTime(ms uint64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return fromMillis(ms)
}

func periodFrom(p *munimentv1.Period) Period {
	return Period{From: optionalTime(p.GetFromMs()), To: optionalTime(p.GetToMs())}
}

func optionalPeriod(p *munimentv1.Period) *Period {
	if p == nil {
		return nil
	}
	return new(periodFrom(p))
}

func optionalLeaf(leaf *munimentv1.Leaf) *uint64 {
	if leaf == nil {
		return nil
	}
	return new(leaf.Index)
}
