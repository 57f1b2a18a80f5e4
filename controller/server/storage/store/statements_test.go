package store

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
)

func TestReusedStatementsGiveTheSameResults(t *testing.T) {
	ctx := t.Context()
	db, err := Open(ctx, filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	const query = "SELECT $1 || 'a' UNION ALL SELECT $1 || 'b'"
	err = db.Update(ctx, func(tx *Tx) error {
		for i := range 2*maxStatements + 1 { // more statements than the connection keeps
			var got []string
			err := eachRow(ctx, tx.q, func(rows *sql.Rows) error {
				var outer string
				if err := rows.Scan(&outer); err != nil {
					return err
				}
				inner, err := queryStrings(ctx, tx.q, query, outer)
				got = append(got, inner...)
				if err != nil {
					return err
				}
				return tx.execute(ctx, fmt.Sprintf("SELECT %d", i))
			}, query, "x")
			if want := []string{"xaa", "xab", "xba", "xbb"}; err != nil || !slices.Equal(got, want) {
				t.Fatalf("expected %v from nested queries, got %v, %v", want, got, err)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(db.path + "-*"); len(left) > 0 {
		t.Errorf("expected Close to release all statements, so that SQLite removes its log, got %v", left)
	}
}
