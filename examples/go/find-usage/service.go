package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"muniment.example/muniment"
)

// probeCode stands in for a person in checks. It is no valid resident number, so a search for it must be exact.
const probeCode = "0"

// A service answers the three calls of the interface. It logs no URL and no header, because they hold the
// codes of persons.
type service struct {
	settings settings
	ledger   ledger
	// client only reads the tag keys.
	client *muniment.Client
}

func (s *service) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v2/findUsage", s.findUsage)
	mux.HandleFunc("GET /v2/usagePeriod", s.usagePeriod)
	mux.HandleFunc("GET /v2/heartbeat", s.heartbeat)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		// A web page could otherwise reach this port under its own name, by resolving that to loopback.
		host := (&url.URL{Host: r.Host}).Hostname()
		if address, _ := netip.ParseAddr(host); host != "localhost" && !address.IsLoopback() {
			respond(w, http.StatusBadRequest, problem{"the Host header must be localhost or a loopback address"})
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), s.settings.timeout)
		defer cancel()
		mux.ServeHTTP(w, r.WithContext(ctx))
	})
}

// yearsFor returns the years in which a code can be searched for, and fails unless it gets a tag in each. It
// reads the keys on each call, so that a new or destroyed key takes effect at once.
func (s *service) yearsFor(userCode string) ([]int, error) {
	keys, err := s.client.TagKeys(s.settings.keys)
	if err != nil {
		return nil, err
	}
	_, err = keys.Tags(s.settings.scheme + ":" + userCode)
	return keys.Years(), err
}

// years returns the years that a search covers, after checking that the scheme and the keys allow one.
func (s *service) years() ([]int, error) {
	years, err := s.yearsFor(probeCode)
	if errors.Is(err, muniment.ErrInvalidPerson) || strings.Contains(s.settings.scheme, ":") {
		return nil, errors.New("-scheme must be 2 to 32 characters out of a-z, 0-9 and hyphen, without the colon")
	}
	return years, err
}

func (s *service) findUsage(w http.ResponseWriter, r *http.Request) {
	request, err := parseRequest(r)
	if err != nil {
		respond(w, http.StatusBadRequest, problem{err.Error()})
		return
	}
	if _, err := s.yearsFor(request.userCode); errors.Is(err, muniment.ErrInvalidPerson) {
		respond(w, http.StatusBadRequest, problem{fmt.Sprint("userCode: ", err)})
		return
	} else if err != nil {
		respond(w, http.StatusInternalServerError, problem{report("the tag keys cannot be used", err)})
		return
	}
	usages, err := s.ledger.usages(r.Context(), request.userCode, s.settings.exact)
	if errors.Is(err, errRefused) {
		respond(w, http.StatusBadRequest, problem{fmt.Sprint("userCode: ", err)})
		return
	} else if err != nil {
		respond(w, http.StatusInternalServerError, problem{report("the ledger cannot be searched", err)})
		return
	}
	page, total := request.page(usages)
	respond(w, http.StatusOK, map[string]any{"totalUsages": total, "usages": page})
}

func (s *service) usagePeriod(w http.ResponseWriter, r *http.Request) {
	years, err := s.years()
	if err != nil {
		respond(w, http.StatusInternalServerError, problem{report("the tag keys cannot be used", err)})
		return
	}
	startOf := func(year int) time.Time { return time.Date(year, time.January, 1, 0, 0, 0, 0, time.UTC) }
	period := map[string]time.Time{"periodStart": startOf(years[0])}

	floor, err := s.ledger.floor(r.Context())
	if err != nil {
		respond(w, http.StatusInternalServerError, problem{report("the ledger cannot be searched", err)})
		return
	}
	if floor.After(period["periodStart"]) {
		period["periodStart"] = floor
	}

	// Without an end, the period reaches to the present.
	if end := startOf(years[len(years)-1] + 1).Add(-time.Millisecond); end.Before(time.Now()) {
		period["periodEnd"] = end
	}
	respond(w, http.StatusOK, period)
}

func (s *service) heartbeat(w http.ResponseWriter, r *http.Request) {
	status, message := "OK", "the tag keys are usable, and the ledger answers"
	if _, err := s.years(); err != nil {
		status, message = "FAIL", report("the tag keys cannot be used", err)
	} else if err := s.ledger.check(r.Context()); err != nil {
		status, message = "FAIL", report("the ledger cannot be searched", err)
	}
	respond(w, http.StatusOK, health{status, message})
}

type health struct {
	Status  string `json:"status"`
	Message string `json:"message"`
}

// A problem is the body of an error. The interface specifies only the status.
type problem struct {
	Message string `json:"message"`
}

// report logs a failure, and returns a message for the portal, without the bureau's paths and addresses.
func report(what string, cause error) string {
	log.Printf("%s: %v", what, cause)
	return what + ": the bureau's log has the cause"
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if err := json.NewEncoder(w).Encode(body); err != nil {
		log.Printf("send a response: %v", err)
	}
}
