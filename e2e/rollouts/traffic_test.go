package rollouts

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/internal/wait"
)

// requestCounts is what the clients of a load balancer have experienced.
type requestCounts struct {
	sent, failed int
	// retried counts the requests that the balancer has passed to a second host.
	retried     int
	lastFailure string
	firstAnswer map[string]time.Time // by host
}

// traffic sends ten requests a second through a load balancer.
type traffic struct {
	mu     sync.Mutex
	counts requestCounts
}

// startTraffic sends requests until the test ends.
func startTraffic(t *testing.T, url string) *traffic {
	tr := &traffic{}
	tr.reset()
	// A reload of nginx closes idle connections, which would race with the next request.
	web := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	var client sync.WaitGroup
	client.Go(func() { // ends with the test's context
		for wait.Sleep(t.Context(), 100*time.Millisecond) {
			tr.count(request(t.Context(), web, url))
		}
	})
	t.Cleanup(client.Wait)
	return tr
}

// request returns the header of a successful response.
func request(ctx context.Context, web *http.Client, url string) (http.Header, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := web.Do(req)
	if err != nil {
		return nil, err
	}

	_, err = io.Copy(io.Discard, resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status + " from " + resp.Header.Get("X-Upstreams"))
	}
	return resp.Header, errors.Join(err, resp.Body.Close())
}

func (tr *traffic) count(header http.Header, err error) {
	tr.mu.Lock()
	defer tr.mu.Unlock()

	c := &tr.counts
	c.sent++
	if err != nil {
		c.failed++
		c.lastFailure = err.Error()
		return
	}
	if strings.Contains(header.Get("X-Upstreams"), ",") {
		c.retried++
	}
	if host := header.Get("X-Host"); c.firstAnswer[host].IsZero() {
		c.firstAnswer[host] = time.Now()
	}
}

// firstAnswer returns when a host first answered since the last reset, or zero.
func (tr *traffic) firstAnswer(host string) time.Time {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return tr.counts.firstAnswer[host]
}

// reset returns the counts, and starts new ones.
func (tr *traffic) reset() requestCounts {
	tr.mu.Lock()
	defer tr.mu.Unlock()

	counts := tr.counts
	tr.counts = requestCounts{firstAnswer: map[string]time.Time{}}
	return counts
}
