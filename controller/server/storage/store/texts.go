package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"volant/controller/server/model"
)

// Digest identifies a list of texts. Digests are stored, so the result must not change.
func Digest(texts ...string) string {
	h := sha256.New()
	for _, t := range texts {
		h.Write([]byte(t))
		h.Write([]byte{0})
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// ensureText returns the id of a task name or message, and adds the text if it is new.
func (tx *Tx) ensureText(ctx context.Context, text string) (int64, error) {
	id, added, err := tx.ensureRow(ctx, "SELECT id FROM texts WHERE digest = $1", "INSERT INTO texts (digest, body) VALUES ($1, $2)", []any{Digest(text)}, text)
	if !added || tx.db.pg != nil { // PostgreSQL maintains its own index
		return id, err
	}
	return id, tx.execute(ctx, "INSERT INTO texts_index (rowid, body) VALUES ($1, $2)", id, text)
}

// textsContaining returns a query for the ids of the latest texts that contain text, and its
// argument $1. The index needs three characters.
func (r Reader) textsContaining(ctx context.Context, text string) (query, arg string) {
	used := func(id string) string { // hidden texts must not use up the limit
		if model.PermissionsFrom(ctx).SeesAll() {
			return ""
		}
		return strings.ReplaceAll(` AND (EXISTS (SELECT 1 FROM job_tasks k WHERE k.task = ?) OR EXISTS (SELECT 1 FROM findings f WHERE f.task = ?)
			OR EXISTS (SELECT 1 FROM findings f WHERE f.message = ?))`, "?", id)
	}
	if r.db.pg != nil {
		return `SELECT id FROM texts WHERE body COLLATE "default" ILIKE $1` + used("texts.id") + " ORDER BY id DESC LIMIT 500", containing(text)
	}
	return "SELECT rowid FROM texts_index WHERE texts_index MATCH $1" + used("texts_index.rowid") + " ORDER BY rowid DESC LIMIT 500", `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
}
