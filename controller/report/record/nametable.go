package record

import (
	"encoding/binary"
	"math"
)

// nameTable has sorted names, each with a number, in a form that is searched without decoding it.
// A row has the length of the prefix that the name shares with the previous one, the length of the
// rest, the rest and the number. The three numbers are unsigned varints.
type nameTable []byte

// nameWriter makes a nameTable of names that are added in ascending order.
type nameWriter struct {
	table nameTable
	last  string
}

func (w *nameWriter) add(name string, number int) {
	shared := sharedPrefix(w.last, name)
	w.table = binary.AppendUvarint(w.table, uint64(shared))
	w.table = binary.AppendUvarint(appendText(w.table, name[shared:]), uint64(number))
	w.last = name
}

func sharedPrefix[T string | []byte](a T, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// appendText appends a text after its length.
func appendText[T ~string | ~[]byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// cutNumber reads a varint. It returns -1 if b does not start with one.
func cutNumber(b []byte) (number int, rest []byte) {
	if len(b) > 0 && b[0] < 0x80 {
		return int(b[0]), b[1:]
	}
	n, size := binary.Uvarint(b)
	if size <= 0 || n > math.MaxInt32 {
		return -1, nil
	}
	return int(n), b[size:]
}

// cutText reads what appendText wrote. Both results are nil if b does not start with a text.
func cutText(b []byte) (text, rest []byte) {
	n, b := cutNumber(b)
	if n < 0 || n > len(b) {
		return nil, nil
	}
	return b[:n], b[n:]
}

// row reads the first row. number is -1 if there is none.
func (t nameTable) row() (shared int, suffix []byte, number int, rest nameTable) {
	if len(t) > 2 && t[0]|t[1] < 0x80 { // the usual row, whose three numbers have one byte each
		if end := 2 + int(t[1]); end < len(t) && t[end] < 0x80 {
			return int(t[0]), t[2:end], int(t[end]), t[end+1:]
		}
	}
	shared, rest = cutNumber(t)
	suffix, rest = cutText(rest)
	number, rest = cutNumber(rest)
	return shared, suffix, number, rest
}

// lookup returns the number of a name.
func (t nameTable) lookup(name string) (int, bool) {
	matched := 0 // the length of the prefix that name shares with the previous row
	for {
		shared, suffix, number, rest := t.row()
		if number < 0 || shared < matched { // the following names are greater
			return 0, false
		}
		if shared == matched {
			more := sharedPrefix(suffix, name[matched:])
			if matched += more; more == len(suffix) && matched == len(name) {
				return number, true
			}
		}
		t = rest
	}
}

func (t nameTable) has(name string) bool {
	_, found := t.lookup(name)
	return found
}

// all gives each name, which is valid until the next one, with its number.
func (t nameTable) all(yield func(name []byte, number int) bool) {
	var name []byte
	for {
		shared, suffix, number, rest := t.row()
		if number < 0 || shared > len(name) {
			return
		}
		if name = append(name[:shared], suffix...); !yield(name, number) {
			return
		}
		t = rest
	}
}
