package fila

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// checkTable is for the tables that the workers of all languages share.
func checkTable(t *testing.T, name string, holds func(row []string) bool) {
	text, err := os.ReadFile("../../tests/support/policy/" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if line[0] != '#' && !holds(strings.Fields(line)) {
			t.Errorf("%s: %s", name, line)
		}
	}
}

func numberIn(text string) uint32 {
	number, _ := strconv.Atoi(text)
	return uint32(number)
}

func TestSettlementFollowsTheSharedTables(t *testing.T) {
	checkTable(t, "refusals", func(row []string) bool {
		answer := status.New(codes.Code(numberIn(row[0])), "")
		if row[1] != "-" {
			answer, _ = answer.WithDetails(&errdetails.ErrorInfo{Domain: "fila", Reason: row[1]})
		}
		if row[1] == "QUEUE_FULL" {
			answer, _ = answer.WithDetails(&errdetails.RetryInfo{})
		}
		err := errorOf(answer.Err())
		return afterRefusal(err, false) == nextStep(row[2]) && afterRefusal(err, true) == nextStep(row[3])
	})
	checkTable(t, "stops", func(row []string) bool {
		left, err := time.ParseDuration(row[0] + "s")
		if err != nil {
			left = noLimit
		}
		return stopPatience(left) == time.Duration(numberIn(row[1]))*time.Second
	})
	checkTable(t, "tidy_ups", func(row []string) bool { return tidyUpMax == time.Duration(numberIn(row[0]))*time.Second })
	checkTable(t, "retries", func(row []string) bool {
		delay, least := retryDelay(int(numberIn(row[0]))), time.Duration(numberIn(row[1]))*time.Millisecond
		return least <= delay && delay <= least*5/4
	})
}

func TestTheChoiceOfANodeFollowsTheSharedTable(t *testing.T) {
	answerOf := func(text string) *clusterStatus {
		parts := strings.Split(text, "/")
		answer := &clusterStatus{
			ClusterId: parts[0], NodeId: numberIn(parts[1]), LeaderId: numberIn(parts[2]),
			ConfigurationIndex: uint64(numberIn(parts[4])), SetAside: parts[5] == "1", Restored: strings.HasPrefix(text, "r"),
		}
		for _, voter := range parts[3] {
			answer.Members = append(answer.Members, &filapb.Member{NodeId: numberIn(string(voter))})
		}
		return answer
	}
	checkTable(t, "nodes", func(row []string) bool {
		one, other := answerOf(row[0]), answerOf(row[2])
		return outranks(one, other) == (row[1] == ">") && !outranks(other, one)
	})
}
