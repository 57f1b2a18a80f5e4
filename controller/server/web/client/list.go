package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"
)

const (
	maxPage = 500
	// maxList ends a list that a server continues forever.
	maxList = 1 << 30
)

// List returns the first limit items of a collection of /api/v2, or all of them for 0. more reports
// whether the collection has further items.
func (c *Client) List(ctx context.Context, collection string, filters url.Values, limit int) (items []json.RawMessage, more bool, err error) {
	items = []json.RawMessage{}
	query := url.Values{}
	maps.Copy(query, filters)
	pageSize, received := maxPage, 0
	for received < maxList {
		if limit > 0 {
			pageSize = min(pageSize, limit-len(items))
		}
		query.Set("limit", strconv.Itoa(pageSize))
		var page struct {
			Items []json.RawMessage
			Next  string `json:"next_cursor"`
		}
		err := c.Get(ctx, collection+"?"+query.Encode(), &page)
		if errors.Is(err, errTooLarge) && pageSize > 1 { // an item can name thousands of hosts
			pageSize = max(1, pageSize/4)
			continue
		}
		if err != nil {
			return nil, false, err
		}

		items = append(items, page.Items...)
		switch {
		case page.Next == "":
			return items, false, nil
		case limit > 0 && len(items) >= limit:
			return items, true, nil
		case len(page.Items) == 0 || page.Next == query.Get("cursor"):
			return nil, false, errors.New("the server's list does not advance to its next page")
		}
		for _, item := range page.Items {
			received += len(item)
		}
		query.Set("cursor", page.Next)
	}
	return nil, false, fmt.Errorf("the list exceeds %d MiB; use a filter", maxList>>20)
}
