package main

import (
	"crypto/rand"
	"fmt"
	"time"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

const (
	dataSetsPerCity        = 5
	exchangesPerFault      = 100
	exchangesPerCorrection = 10_000
	purpose                = "benefit-check"
	// A report of so many rows is corrected to one row.
	mistypedRows = 11
)

// The ways in which an exchange is not plain.
const (
	missingHalf = iota
	otherRows
	otherPurpose
	retried
	faultCount
)

// A day of exchanges, which are spread evenly over all ordered pairs of cities.
type day struct {
	cities     int
	start      time.Time
	exchanges  int
	firstGrant int
}

func (d day) pairs() int { return d.cities * (d.cities - 1) }

func (d day) parties(pair int) (provider, consumer int) {
	provider = pair / (d.cities - 1)
	return provider, (provider + 1 + pair%(d.cities-1)) % d.cities
}

func (d day) catalogue(city int) (records []muniment.Record) {
	for number := range dataSetsPerCity {
		records = append(records, record(d.start, muniment.CataloguePublished{
			DataSet: dataSet(city, number), Provider: name(city), Title: "A register",
			ShareClass: muniment.ShareClassConditional,
		}))
	}
	return records
}

// grants lets every other city use all of a city's data sets.
func (d day) grants(city int) (records []muniment.Record) {
	var dataSets []string
	for number := range dataSetsPerCity {
		dataSets = append(dataSets, dataSet(city, number))
	}

	for pair := range d.pairs() {
		if provider, consumer := d.parties(pair); provider == city {
			records = append(records, record(d.start, muniment.AuthorisationGranted{
				Grantor: name(provider), Grantee: name(consumer), DataSets: dataSets,
				Purposes: []string{purpose}, Valid: muniment.Period{From: d.start},
			}))
		}
	}
	return records
}

// addExchange appends to the reports of two cities. The faults take turns, so that each pair gets each of them.
func (d day) addExchange(serial int, reports [][]muniment.Record) {
	round := serial / exchangesPerFault
	place := serial % exchangesPerFault
	pair := (round + place*d.cities) % d.pairs()
	provider, consumer := d.parties(pair)

	served := d.access(pair, place%dataSetsPerCity)
	received := served
	received.Side = muniment.SideConsumer
	consumerReports := 1

	if place == 0 {
		switch (round/d.pairs() + pair) % faultCount {
		case missingHalf:
			consumerReports = 0
		case otherRows:
			received.Rows = 2
		case otherPurpose:
			served.Purpose = "marketing"
			received.Purpose = served.Purpose
		case retried:
			consumerReports = 2
		}
	}
	if serial%exchangesPerCorrection == 1 {
		received.Rows = mistypedRows
	}

	// They are written after the day's end, so those of its first hour would be flagged as late.
	at := d.start.Add(time.Hour + 23*time.Hour/time.Duration(d.exchanges)*time.Duration(serial))
	reports[provider] = append(reports[provider], record(at, served))
	for range consumerReports {
		reports[consumer] = append(reports[consumer], record(at, received))
	}
}

func (d day) access(pair, dataSetNumber int) muniment.AccessExecuted {
	provider, consumer := d.parties(pair)

	return muniment.AccessExecuted{
		Side:           muniment.SideProvider,
		Exchange:       randomID(),
		Authorisation:  new(uint64(d.firstGrant + pair)),
		Provider:       name(provider),
		Consumer:       name(consumer),
		DataSet:        dataSet(provider, dataSetNumber),
		Items:          []string{"address", "name", "status"},
		Purpose:        purpose,
		Outcome:        muniment.OutcomeSucceeded,
		Rows:           1,
		ResponseDigest: []byte(randomID()),
	}
}

func corrections(reports []muniment.Record, results []muniment.Result) (records []muniment.Record) {
	for i, report := range reports {
		if report.Body.(muniment.AccessExecuted).Rows == mistypedRows {
			records = append(records, record(results[i].AcceptedAt, muniment.Generated{Message: &munimentv1.Corrected{
				Target: &munimentv1.Leaf{Index: results[i].Leaf}, Field: "access_executed.rows", Value: "1",
			}}))
		}
	}
	return records
}

func record(at time.Time, body muniment.Body) muniment.Record {
	return muniment.Record{Body: body, OccurredAt: at, Actor: muniment.Actor{System: "system:exchange"}}
}

func name(city int) string { return fmt.Sprint("gov:city-", city) }

func dataSet(city, number int) string { return fmt.Sprintf("dataset:register-%d-%d", city, number) }

// randomID has only letters, so that it cannot be taken for personal data.
func randomID() string {
	id := make([]byte, 32)
	rand.Read(id)
	for i := range id {
		id[i] = 'a' + id[i]%16
	}
	return string(id)
}
