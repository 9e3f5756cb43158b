package fila

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const (
	wholeReasonBytesMax = 252  // a node assumes that it has cut a longer one (server/queue/views/cause.cc)
	idWeight            = 5    // no status is longer, so none is replaced
	readBytesMax        = 4096 // from each end of a text
	wrappersMax         = 100
	gap                 = "..."
)

// reasonOf returns the text of an error, with the same words each time that its fault occurs. It is never empty.
func reasonOf(err error) string {
	text := strings.Join(faultsIn(err), "\n")
	if strings.TrimSpace(text) == "" {
		text = fmt.Sprintf("an error without a text, of type %T", err)
	}
	return shorten(text)
}

// faultsIn returns the text of an error. For errors.Join, it returns one text of each kind, in a fixed order.
func faultsIn(err error) []string {
	text := err.Error()
	for depth := 0; err != nil && depth < wrappersMax; depth, err = depth+1, errors.Unwrap(err) {
		joined, ok := err.(interface{ Unwrap() []error })
		if !ok {
			continue
		}
		before, after, found := strings.Cut(text, fmt.Sprint(errors.Join(joined.Unwrap()...)))
		if !found {
			break
		}
		faults := distinctFaults(joined.Unwrap())
		if before+after == "" {
			return faults
		}
		text = before + strings.Join(faults, "\n") + after
	}
	return []string{text}
}

func distinctFaults(members []error) (faults []string) {
	byPattern := map[string]string{}
	for _, member := range members {
		if member == nil {
			continue
		}
		for _, text := range faultsIn(member) {
			pattern := patternOf(text)
			byPattern[pattern] = max(byPattern[pattern], text)
		}
	}
	for _, pattern := range slices.Sorted(maps.Keys(byPattern)) {
		faults = append(faults, byPattern[pattern])
	}
	return faults
}

// piece is a word, a mark, or something that varies between the failures of one cause.
type piece struct {
	text   string
	varies bool
}

var pieceSyntax = regexp.MustCompile(`(?s)[A-Z][A-Z-]{0,4}\d{3,5}\b` + // a code, such as ORA-00001
	`|(?:[a-z]\w*\.)+[A-Z]+[a-z]\w*` + // a type with its package
	`|((?:\w+:/|\B)/[^\s"'\x60<>]*[^\s"'\x60<>.:!?,;)\]]` + // a URL or a path
	`|[\w.+-]+@[\w.-]*\w` + // a mail address
	`|[a-z\d_-]+(?:[./][a-z\d_-]+)*\.[a-z\d]+\b(?::\d+)?` + // a host or a file
	`|[A-Za-z_-]*\d[\w-]*(?:, [A-Za-z_-]*\d[\w-]*)*)` + // ids
	`|[\w-]{1,40}|.`)

func piecesOf(text string) (pieces []piece) {
	if len(text) > 2*readBytesMax {
		text = text[:readBytesMax] + text[len(text)-readBytesMax:]
	}
	for _, found := range pieceSyntax.FindAllStringSubmatch(strings.ToValidUTF8(text, "?"), -1) {
		pieces = append(pieces, piece{found[0], found[1] != ""})
	}
	return pieces
}

func patternOf(text string) string {
	return textOf(slices.DeleteFunc(piecesOf(text), func(p piece) bool { return p.varies }))
}

func textOf(pieces []piece) string {
	var text strings.Builder
	for _, p := range pieces {
		text.WriteString(p.text)
	}
	return text.String()
}

func weightOf(pieces ...piece) (weight int) {
	for _, p := range pieces {
		if p.varies {
			weight += idWeight
		} else {
			weight += len(p.text)
		}
	}
	return weight
}

// shorten leaves the same words of texts that differ only in their ids and addresses, because those all have one weight.
// If the result is still too long, the longest of them become "#". Python's _shortening.py does the same.
func shorten(text string) string {
	pieces := piecesOf(text)
	if weightOf(pieces...) > wholeReasonBytesMax {
		pieces = withoutMiddle(pieces)
	}
	for len(textOf(pieces)) > wholeReasonBytesMax {
		longest := &piece{}
		for i, p := range pieces {
			if p.varies && len(p.text) > len(longest.text) {
				longest = &pieces[i]
			}
		}
		longest.text = "#"
	}
	return textOf(pieces)
}

func withoutMiddle(pieces []piece) []piece {
	head, tail := 0, len(pieces)
	for from := tail - 1; weightOf(pieces[from:]...) <= wholeReasonBytesMax/2; from-- {
		if strings.TrimSpace(pieces[from].text) == "" {
			tail = from
		}
	}
	for room := wholeReasonBytesMax - len(gap) - weightOf(pieces[tail:]...); weightOf(pieces[:head+1]...) <= room; {
		head++
	}
	return slices.Replace(pieces, head, tail, piece{text: gap})
}
