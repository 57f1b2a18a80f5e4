package recordsync

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
	"volant/internal/py/value"
)

// factsBatch is how many files of facts one transaction stores.
const factsBatch = 100

// useFacts notes that a record names facts, and returns those that are not stored.
func (a *Archive) useFacts(ctx context.Context, names []string) (missing []string, err error) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, ok := a.own.FactsPath(name); return !ok })
	if len(names) == 0 {
		return nil, nil
	}
	return a.db.TouchRecordFacts(ctx, names, time.Now())
}

// UploadFacts stores the facts that a record names, as far as this server has them.
func (a *Archive) UploadFacts(ctx context.Context, lines []*record.Facts) error {
	var names []string
	for _, l := range lines {
		names = append(names, l.Facts)
	}
	missing, err := a.useFacts(ctx, names)
	if err != nil {
		return err
	}
	return a.uploadFacts(ctx, missing)
}

// uploadFacts takes sorted names, so that two servers cannot deadlock.
func (a *Archive) uploadFacts(ctx context.Context, names []string) error {
	for batch := range slices.Chunk(names, factsBatch) {
		err := a.write(ctx, func(tx *store.Tx) error {
			for _, name := range batch {
				if err := a.uploadFactsFile(ctx, tx, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("uploading facts: %w", err)
		}
	}
	return nil
}

func (a *Archive) uploadFactsFile(ctx context.Context, tx *store.Tx, name string) error {
	path, ok := a.own.FactsPath(name)
	st, err := os.Stat(path)
	if err != nil || !ok || !st.Mode().IsRegular() {
		return err
	}
	body, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return tx.AddRecordFacts(ctx, name, st.ModTime(), body)
}

// ReceiveFacts is record.Receiver.TakeFacts for several servers.
func (a *Archive) ReceiveFacts(ctx context.Context, name string, body []byte) error {
	if err := record.CheckFacts(name, body); err != nil {
		return err
	}
	return a.write(ctx, func(tx *store.Tx) error { return tx.AddRecordFacts(ctx, name, time.Now(), body) })
}

// Facts reads stored facts; nil if they are not kept any more.
func (a *Archive) Facts(ctx context.Context, name string) (*value.Dict, error) {
	body, err := a.db.RecordFacts(ctx, name)
	if body == nil {
		return nil, err
	}
	return record.DecodeFacts(body)
}
