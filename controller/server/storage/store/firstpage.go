package store

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"os"
	"slices"
)

// SQLite reads no table without the first page of a file, which has the header and the root of
// the schema. This file rebuilds that page; https://www.sqlite.org/fileformat2.html has the format.

const (
	pageSize     = 4096
	headerSize   = 100
	leafPage     = 0x0d
	interiorPage = 0x05
)

// openDamaged opens a damaged file, and rebuilds its first page if the schema is unreadable.
func openDamaged(ctx context.Context, path string) (*sql.DB, error) {
	const tolerant = "?_pragma=writable_schema(1)" // accepts a file that is cut off
	db, err := openFile(path, tolerant)
	if err != nil {
		return nil, err
	}
	if _, err := queryStrings(ctx, db, "SELECT coalesce(sql, '') FROM sqlite_schema"); err == nil {
		return db, nil
	}
	if err := errors.Join(db.Close(), rebuildFirstPage(path)); err != nil {
		return nil, err
	}
	return openFile(path, tolerant)
}

// rebuildFirstPage writes a new header, and a root that points to the leaves of the schema.
func rebuildFirstPage(path string) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	leaves := map[uint64]uint32{} // page numbers, by the rowid of the page's last row
	page := make([]byte, pageSize)
	for number := uint32(2); ; number++ {
		if _, err := f.ReadAt(page, int64(number-1)*pageSize); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		if rowid, ok := schemaLeaf(page); ok {
			leaves[rowid] = number
		}
	}
	rowids := slices.Sorted(maps.Keys(leaves))
	const cellSize = 6 // a page number and a rowid of two bytes
	if len(rowids) < 2 || len(rowids) > 400 {
		return nil // nothing to build on
	}
	clear(page)
	copy(page, "SQLite format 3\x00\x10\x00\x02\x02\x00\x40\x20\x20") // page size, WAL, payload fractions
	page[47], page[59] = 4, 1                                         // schema format, UTF-8
	root, at := page[headerSize:], uint16(pageSize)
	var cells uint16
	for _, rowid := range rowids[:len(rowids)-1] {
		at -= cellSize
		binary.BigEndian.PutUint32(page[at:], leaves[rowid])
		page[at+4], page[at+5] = 0x80|byte(rowid>>7&0x7f), byte(rowid&0x7f)
		binary.BigEndian.PutUint16(root[12+2*cells:], at)
		cells++
	}
	root[0] = interiorPage
	binary.BigEndian.PutUint16(root[3:], cells)
	binary.BigEndian.PutUint16(root[5:], at)
	binary.BigEndian.PutUint32(root[8:], leaves[rowids[len(rowids)-1]])
	_, err = f.WriteAt(page, 0)
	return err
}

// schemaLeaf returns the last rowid of a page if that is a leaf of the schema.
func schemaLeaf(page []byte) (rowid uint64, ok bool) {
	cells := int(binary.BigEndian.Uint16(page[3:]))
	if page[0] != leafPage || cells == 0 || 8+2*cells > pageSize {
		return 0, false
	}
	cell := page[min(int(binary.BigEndian.Uint16(page[6+2*cells:])), pageSize):]
	_, cell = varint(cell) // the size of the row
	rowid, row := varint(cell)
	const fiveLetters = 13 + 2*5 // the type of the first column
	if len(row) < 2 || row[1] != fiveLetters || int(row[0]) > len(row) {
		return 0, false
	}
	kind := row[row[0]:]
	return rowid, bytes.HasPrefix(kind, []byte("table")) || bytes.HasPrefix(kind, []byte("index"))
}

// varint reads one of SQLite's integers, which are big-endian.
func varint(b []byte) (value uint64, rest []byte) {
	for i, c := range b {
		value = value<<7 | uint64(c&0x7f)
		if c < 0x80 {
			return value, b[i+1:]
		}
	}
	return 0, nil
}
