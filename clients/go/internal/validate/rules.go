package validate

import (
	_ "embed"
	"math"
	"regexp"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

//go:embed rules.txt
var rulesText string

// The contents of rules.txt, which explains them.
var patterns, shapes = parseRules(rulesText)

// A shape has the rules of one message.
type shape struct {
	isFact bool
	fields []rule
}

// A rule limits one field. If the field is a list, count limits its length and the rest each value.
type rule struct {
	field         protoreflect.Name
	isOptional    bool
	kind          string
	count, limits limits
}

type limits struct{ min, max uint64 }

func parseRules(text string) (map[string]*regexp.Regexp, map[protoreflect.Name]*shape) {
	patterns, shapes := map[string]*regexp.Regexp{}, map[protoreflect.Name]*shape{}
	var current *shape
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || line[0] == '#':
		case line[0] == '[':
			current = &shape{isFact: len(words) > 1}
			shapes[protoreflect.Name(strings.Trim(words[0], "[]"))] = current
		case words[1] == "=":
			patterns[words[0]] = regexp.MustCompile(strings.Join(words[2:], " "))
		default:
			current.fields = append(current.fields, parseRule(words))
		}
	}
	return patterns, shapes
}

func parseRule(words []string) rule {
	r, words := rule{field: protoreflect.Name(words[0])}, words[1:]
	switch words[0] {
	case "optional":
		r.isOptional, words = true, words[1:]
	case "list":
		r.count, words = parseLimits(words[1]), words[2:]
	}
	r.kind = words[0]
	if len(words) > 1 {
		r.limits = parseLimits(words[1])
	}
	return r
}

func parseLimits(text string) limits {
	least, most, _ := strings.Cut(text, "..")
	l := limits{max: math.MaxUint64}
	l.min, _ = strconv.ParseUint(least, 10, 64)
	if most != "" {
		l.max, _ = strconv.ParseUint(most, 10, 64)
	}
	return l
}
