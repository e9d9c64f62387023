package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

const defaultLimit = 1000

// A request holds the parameters of findUsage.
type request struct {
	userCode string
	// start and end are both inclusive, and nil if the period is open there.
	start, end    *time.Time
	offset, limit int
}

// parseRequest's errors never repeat a value, because any of them may be a person's code.
func parseRequest(r *http.Request) (request, error) {
	// The OpenAPI file has the first spelling, and the protocol's description the second.
	if r.Header.Get("X-Road-UserId") == "" && r.Header.Get("X-Road-User-Id") == "" {
		return request{}, errors.New("the header X-Road-UserId is missing: set it to the code of the person who asks")
	}
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return request{}, errors.New("the query string is malformed: percent-encode its values")
	}
	for _, name := range []string{"userCode", "periodStart", "periodEnd", "offset", "limit"} {
		// A gateway might check one value, and this program use the other.
		if len(values[name]) > 1 {
			return request{}, fmt.Errorf("%s is repeated: give it once", name)
		}
	}
	parsed := request{userCode: values.Get("userCode")}
	if parsed.userCode == "" {
		return request{}, errors.New("userCode is missing: set it to the code of the person whose data was used")
	}
	var errs [4]error
	parsed.start, errs[0] = timeParameter(values, "periodStart")
	parsed.end, errs[1] = timeParameter(values, "periodEnd")
	parsed.offset, errs[2] = countParameter(values, "offset", 0)
	parsed.limit, errs[3] = countParameter(values, "limit", defaultLimit)
	if parsed.start != nil && parsed.end != nil && parsed.end.Before(*parsed.start) {
		return request{}, errors.New("periodEnd is before periodStart: swap them")
	}
	return parsed, errors.Join(errs[:]...)
}

func timeParameter(values url.Values, name string) (*time.Time, error) {
	if values.Get(name) == "" {
		return nil, nil
	}
	parsed, err := time.Parse(time.RFC3339, values.Get(name))
	if err != nil {
		return nil, fmt.Errorf("%s is not an RFC 3339 time: write it as 2026-01-31T10:20:30Z, and a + as %%2B", name)
	}
	return &parsed, nil
}

func countParameter(values url.Values, name string, otherwise int) (int, error) {
	if values.Get(name) == "" {
		return otherwise, nil
	}
	count, err := strconv.ParseUint(values.Get(name), 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%s is not a whole number from 0 to 2147483647", name)
	}
	return int(count), nil
}

// page returns the requested part of the usages, and how many of them are in the period.
func (r request) page(usages []usage) ([]usage, int) {
	inPeriod := []usage{}
	for _, u := range usages {
		if (r.start == nil || !u.Logtime.Before(*r.start)) && (r.end == nil || !u.Logtime.After(*r.end)) {
			inPeriod = append(inPeriod, u)
		}
	}
	rest := inPeriod[min(r.offset, len(inPeriod)):]
	return rest[:min(r.limit, len(rest))], len(inPeriod)
}
