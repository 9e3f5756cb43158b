package fila

import (
	"context"
	"slices"
	"testing"
	"time"
)

func TestRetriesBeginQuicklyAndSpanAnHour(t *testing.T) {
	var total time.Duration
	for attempt := 1; attempt < 20; attempt++ {
		delay := retryDelay(attempt)
		if least := 100 * time.Millisecond << (attempt - 1); attempt <= 5 && (delay < least || delay > least*5/4) {
			t.Errorf("after attempt %d: %v", attempt, delay)
		}
		total += delay
	}
	if total < 55*time.Minute || total > 70*time.Minute {
		t.Errorf("20 attempts span %v", total)
	}
	if delay := retryDelay(1000); delay < 7*time.Minute || delay > 9*time.Minute {
		t.Errorf("after attempt 1000: %v", delay)
	}
}

func TestALastReportIsSentBeforeTheTimeLimit(t *testing.T) {
	limit := time.Now().Add(time.Hour)
	lease, cancel := context.WithDeadline(t.Context(), limit)
	defer cancel()
	if at := reportTime(lease, 2*time.Hour); !at.Before(limit) || at.Before(limit.Add(-lastReportBefore)) {
		t.Errorf("it is sent %v before the limit", limit.Sub(at))
	}
}

func TestIDsSortEvenWithinAMillisecond(t *testing.T) {
	ids := make([]string, 20000)
	for i := range ids {
		ids[i] = newID()
	}
	if !slices.IsSorted(ids) || len(slices.Compact(ids)) != 20000 {
		t.Error("they are out of order, or repeat")
	}
}
