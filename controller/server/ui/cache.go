package ui

import (
	"context"
	"slices"
	"sync"

	"volant/controller/record"
)

// keptReports is how many reports of ended runs wait in memory for the next reader, as long
// as they are not larger than keptWeight together.
const (
	keptReports = 8
	keptWeight  = 64 << 20
)

// reportCache keeps the reports that were asked for last.
type reportCache struct {
	mu   sync.Mutex
	list []*record.Report // the latest first
}

// report reads the record of a run that has ended.
func (p *views) report(ctx context.Context, id string) (*record.Report, error) {
	dir, s, err := p.History.Summary(ctx, id)
	if err != nil {
		return nil, err
	}
	c := &p.reports
	same := func(r *record.Report) bool { return r.ID == id && r.Size == s.Size && r.State == s.State }
	c.mu.Lock()
	if i := slices.IndexFunc(c.list, same); i >= 0 {
		defer c.mu.Unlock()
		r := c.list[i]
		c.list = append([]*record.Report{r}, slices.Delete(c.list, i, i+1)...)
		return r, nil
	}
	c.mu.Unlock()
	r, err := dir.Read(id)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append([]*record.Report{r}, slices.DeleteFunc(c.list, func(old *record.Report) bool { return old.ID == id })...)
	n, sum := 0, 0
	for n < min(keptReports, len(c.list)) && sum <= keptWeight {
		sum += c.list[n].Weight
		n++
	}
	clear(c.list[n:])
	c.list = c.list[:n]
	return r, nil
}

// mainCache keeps the main parts of pages of runs that go on: many readers want the same
// one after each change.
type mainCache struct {
	mu   sync.Mutex
	list []keptMain // the latest first
}

type mainKey struct {
	address     string
	version     uint64
	part        bool
	permissions string // their Key
	cancel      bool   // the page has that button
}

type keptMain struct {
	mainKey
	body []byte
}

const keptMains = 50

func (c *mainCache) get(key mainKey) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.list {
		if m.mainKey == key {
			return m.body
		}
	}
	return nil
}

func (c *mainCache) put(key mainKey, body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = slices.DeleteFunc(c.list, func(m keptMain) bool { return m.address == key.address && m.permissions == key.permissions })
	c.list = append([]keptMain{{key, body}}, c.list...)
	c.list = c.list[:min(keptMains, len(c.list))]
}
