package archive

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"volant/controller/record"
)

// factsDelay is how long the index waits for each file of facts that the sender is asked for.
const factsDelay = 20 * time.Millisecond

var errOwn = &record.Refused{Reason: "the server has another record of this name", Size: -1}

// Receive is record.Receiver.Take for several servers: each request of a sender may reach
// another one. What it confirms is in the database.
func (a *Archive) Receive(ctx context.Context, id, from string, offset int64, body []byte) (size int64, missing []string, err error) {
	a.checkers <- struct{}{}
	piece, err := record.CheckPiece(id, offset, body)
	<-a.checkers
	if err != nil {
		return 0, nil, err
	}
	if missing, err = a.useFacts(ctx, piece.Facts); err != nil {
		return 0, nil, err
	}
	var delay time.Duration
	if len(missing) > 0 {
		delay = time.Second + time.Duration(len(missing))*factsDelay
	}
	unlock := a.lock(id)
	_, _, err = a.upload(ctx, id) // the sender may write to this server's directory
	unlock()
	if err == nil {
		err = a.write(ctx, func(tx *sql.Tx) error { return a.storePiece(ctx, tx, id, from, offset, piece, delay) })
	}
	if errors.Is(err, errOwn) {
		if dir, err := a.Dir(ctx, id); err == nil && dir.Has(id, offset, body) {
			return offset + int64(len(body)), nil, nil
		}
	}
	if err != nil {
		return 0, nil, err
	}
	a.db.Notify(topicChanged)
	if offset == 0 || piece.Hosts || piece.Last {
		a.db.Notify(topicDue)
	}
	return offset + int64(len(piece.Bytes)), missing, nil
}

func (a *Archive) storePiece(ctx context.Context, tx *sql.Tx, id, from string, offset int64, piece *record.Piece, delay time.Duration) error {
	e, err := lockEntry(ctx, tx, id)
	switch {
	case err != nil:
		return err
	case e.exists() && e.origin.From == "":
		return errOwn
	case e.exists() && e.origin.From != from:
		return &record.Refused{Reason: "this record was sent by somebody else", Size: -1}
	case e.size != offset:
		return &record.Refused{Reason: fmt.Sprintf("%d bytes of this record are here, not %d", e.size, offset), Size: e.size}
	}
	opened := e.state != open
	if opened {
		var n int
		if err := tx.QueryRowContext(ctx, "SELECT count(*) FROM records WHERE state = 'open' AND origin = $1", from).Scan(&n); err != nil {
			return err
		}
		if n >= record.MaxReceiving {
			return fmt.Errorf("%s sends %d records at a time already", from, n)
		}
	}
	e.state, e.origin.From, e.digest, e.modified = open, from, cmp.Or(e.digest, piece.Identity), time.Now().UnixNano()
	if piece.Last {
		e.state = closed
	}
	if err := e.append(ctx, tx, piece.Bytes); err != nil {
		return err
	}
	if opened || piece.Hosts || piece.Last {
		if err := a.revise(ctx, tx, &e, delay); err != nil {
			return err
		}
	}
	return a.save(ctx, tx, &e, record.ReceiveTimeout)
}
