package archive

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"volant/controller/record"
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
	now := time.Now()
	return a.update(ctx, `WITH named AS (SELECT DISTINCT unnest(string_to_array($1, '/')) AS name),
		touched AS (UPDATE record_facts SET used = $2 WHERE name IN
			(SELECT name FROM record_facts WHERE name IN (SELECT name FROM named) AND used < $3 FOR UPDATE SKIP LOCKED))
		SELECT name FROM named WHERE NOT EXISTS (SELECT 1 FROM record_facts f WHERE f.name = named.name) ORDER BY name`,
		strings.Join(names, "/"), now.UnixMilli(), now.Add(-24*time.Hour).UnixMilli())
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
		err := a.write(ctx, func(tx *sql.Tx) error {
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

func (a *Archive) uploadFactsFile(ctx context.Context, tx *sql.Tx, name string) error {
	path, ok := a.own.FactsPath(name)
	st, err := os.Stat(path)
	if err != nil || !ok || !st.Mode().IsRegular() {
		return err
	}
	body, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return storeFacts(ctx, tx, name, st.ModTime(), body)
}

func storeFacts(ctx context.Context, tx *sql.Tx, name string, used time.Time, body []byte) error {
	_, err := tx.ExecContext(ctx, "INSERT INTO record_facts (name, used, body) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", name, used.UnixMilli(), body)
	return err
}

// ReceiveFacts is record.Receiver.TakeFacts for several servers.
func (a *Archive) ReceiveFacts(ctx context.Context, name string, body []byte) error {
	if err := record.CheckFacts(name, body); err != nil {
		return err
	}
	return a.write(ctx, func(tx *sql.Tx) error { return storeFacts(ctx, tx, name, time.Now(), body) })
}

// Facts reads stored facts; nil if they are not kept any more.
func (a *Archive) Facts(ctx context.Context, name string) (*value.Dict, error) {
	var body []byte
	err := a.db.Read().QueryRowContext(ctx, "SELECT body FROM record_facts WHERE name = $1", name).Scan(&body)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading facts: %w", err)
	}
	return record.DecodeFacts(body)
}
