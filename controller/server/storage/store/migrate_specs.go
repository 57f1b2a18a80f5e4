package store

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/pressly/goose/v3"

	"volant/controller/server/model"
)

// specsMigration makes the column spec the only description of a request. It is written in Go,
// because an approval names the digest of the spec's canonical JSON.
func specsMigration() *goose.Migration {
	return goose.NewGoMigration(50, &goose.GoFunc{RunTx: migrateSpecs}, nil)
}

func migrateSpecs(ctx context.Context, tx *sql.Tx) error {
	if err := addMissingSpecs(ctx, tx); err != nil {
		return fmt.Errorf("converting the requests of 0.2.0: %w", err)
	}
	if err := removeMarkers(ctx, tx); err != nil {
		return fmt.Errorf("rewriting the specs of requests: %w", err)
	}

	// 0.2.0 had no approval timeout, so that of its requests begins now.
	const beginTimeouts = "UPDATE requests SET awaiting_since = $1 WHERE state = 'asked' AND awaiting_since = 0"
	if _, err := tx.ExecContext(ctx, beginTimeouts, time.Now().UnixMilli()); err != nil {
		return fmt.Errorf("starting the approval timeouts: %w", err)
	}

	if _, err := tx.ExecContext(ctx, "ALTER TABLE requests DROP COLUMN options"); err != nil {
		return fmt.Errorf("dropping the column options of requests: %w", err)
	}
	return nil
}

// addMissingSpecs gives each request of 0.2.0 a spec. It has no definition, which needs the files
// of the project; requests.Service.CompleteSpecs adds that to the pending ones.
func addMissingSpecs(ctx context.Context, tx *sql.Tx) error {
	specs := map[int64]string{}
	err := eachRow(ctx, tx, func(rows *sql.Rows) error {
		var id int64
		var s model.RunSpec
		var isUser bool
		var options struct {
			model.Options
			Commit string `json:"commit"` // of a run that needs approval
			// RealLimit is set in the retry of a request that 0.2.0 had to refuse.
			RealLimit *string `json:"real_limit"`
		}
		if err := rows.Scan(&id, &s.Project, &s.Job, &s.Requester.Name, &s.Reason, jsonColumn{&options}, &isUser); err != nil {
			return err
		}

		s.Options = options.Options
		s.Content.Commit = options.Commit
		if options.RealLimit != nil {
			s.Options.Limit = *options.RealLimit
		}

		// The row has only a name. A user who is named like a trigger must not get its rights.
		s.Requester.Kind = model.ByUser
		if kind := model.RequesterKind(s.Requester.Name); kind.IsTrigger() && !isUser {
			s.Requester.Kind = kind
		}
		specs[id] = s.Encode()
		return nil
	}, `SELECT id, project, job, who, reason, options, EXISTS (SELECT 1 FROM people WHERE name = requests.who)
		FROM requests WHERE spec = ''`)
	if err != nil {
		return err
	}

	for id, spec := range specs {
		if _, err := tx.ExecContext(ctx, "UPDATE requests SET spec = $1 WHERE id = $2", spec, id); err != nil {
			return err
		}
	}
	return nil
}

// markedSpec is a spec with the fields whose only purpose was that older servers, which did not
// know them, left the request alone.
type markedSpec struct {
	model.RunSpec
	Options struct {
		model.Options
		PlanRelease string `json:"plan_release"`
		ExactUndo   bool   `json:"exact_undo"`
		TracksHosts bool   `json:"tracks_hosts"`
	} `json:"options"`
	HostVariables bool `json:"host_variables"`
}

// removeMarkers rewrites each markedSpec as a plain spec. An approval of the marked spec becomes
// one of the plain spec. Any other approved digest stays, so an invalid approval remains invalid.
func removeMarkers(ctx context.Context, tx *sql.Tx) error {
	stored := map[int64]string{}
	err := eachRow(ctx, tx, func(rows *sql.Rows) error {
		var id int64
		var text string
		err := rows.Scan(&id, &text)
		stored[id] = text
		return err
	}, `SELECT id, spec FROM requests WHERE spec LIKE '%"plan_release":%' OR spec LIKE '%"exact_undo":%'
		OR spec LIKE '%"tracks_hosts":%' OR spec LIKE '%"host_variables":%'`)
	if err != nil {
		return err
	}

	for id, text := range stored {
		var marked markedSpec
		if decodeStrictly(text, &marked) != nil {
			continue // a damaged spec must not stop the upgrade, and never runs
		}
		plain := marked.RunSpec
		plain.Options = marked.Options.Options

		// This marker was the last field, and the only one that the digest left out.
		if rest, found := strings.CutSuffix(text, `,"host_variables":true}`); found {
			text = rest + "}"
		}
		markedDigest := sha256.Sum256([]byte(text))

		_, err := tx.ExecContext(ctx, `UPDATE requests SET spec = $1,
			approved_digest = CASE WHEN approved_digest = $2 THEN $3 ELSE approved_digest END WHERE id = $4`,
			plain.Encode(), hex.EncodeToString(markedDigest[:]), plain.Digest(), id)
		if err != nil {
			return err
		}
	}
	return nil
}
