package value

import (
	"math/big"
	"time"
)

// Delta is a Python timedelta, in microseconds. A time.Duration would end at 292 years.
type Delta int64

// Units of Delta.
const (
	Second Delta = 1e6
	day          = 86400 * Second
)

// Parts are the attributes of a timedelta: days may be negative, the rest is not.
func (d Delta) Parts() (days, secs, micros int64) {
	whole, rest := d/day, d%day
	if rest < 0 {
		whole--
		rest += day
	}
	return int64(whole), int64(rest / Second), int64(rest % Second)
}

// timeArith is Python's a op b where a or b is a timedelta, or both are dates or datetimes.
func timeArith(op string, a, b any) (any, error) {
	x, isDelta := a.(Delta)
	y, byDelta := b.(Delta)
	switch {
	case isDelta && byDelta && op != "*":
		apply := map[string]func(a, b any) (any, error){"+": Add, "-": Sub, "/": Div, "//": FloorDiv, "%": Mod}[op]
		n, err := apply(int64(x), int64(y))
		if err != nil || op == "/" || op == "//" {
			return n, err
		}
		return deltaOf(ToBig(n))
	case isDelta && op == "//" && IsInt(b):
		n, err := FloorDiv(int64(x), b)
		if err != nil {
			return nil, err
		}
		return deltaOf(ToBig(n))
	case isDelta && (op == "*" || op == "/") && IsNumber(b):
		return x.scaled(b, op == "/")
	case byDelta && op == "*" && IsNumber(a):
		return y.scaled(a, false)
	case isDelta && op == "+" && isDated(b):
		return x.move(b, 1)
	case byDelta && op == "+" && isDated(a):
		return y.move(a, 1)
	case byDelta && op == "-" && isDated(a):
		return y.move(a, -1)
	case op == "-" && isDated(a) && TypeName(a) == TypeName(b):
		from, _ := AsTime(b)
		to, _ := AsTime(a)
		if IsNaive(from) != IsNaive(to) {
			return nil, TypeErrorf("can't subtract offset-naive and offset-aware datetimes")
		}
		return Delta(to.UnixMicro() - from.UnixMicro()), nil
	}
	return nil, unsupported(op, a, b)
}

func isDated(v any) bool { return TypeName(v) == "date" || TypeName(v) == "datetime" }

func deltaOf(micros *big.Int) (any, error) {
	if micros.BitLen() > 62 {
		return nil, Raise("OverflowError", "timedelta value out of range")
	}
	return Delta(micros.Int64()), nil
}

// scaled multiplies or divides d by a number, and rounds half to even.
func (d Delta) scaled(number any, divide bool) (any, error) {
	r := new(big.Rat)
	if f, isFloat := number.(float64); !isFloat {
		r.SetInt(ToBig(number))
	} else if r.SetFloat64(f) == nil {
		return nil, ValueErrorf("cannot convert %s to integer ratio", Str(f))
	}
	if divide {
		if r.Sign() == 0 {
			return nil, zeroDivision("integer division or modulo by zero")
		}
		r.Inv(r)
	}
	r.Mul(r, big.NewRat(int64(d), 1))
	n, rest := floorBig(r.Num(), r.Denom())
	if half := rest.Lsh(rest, 1).Cmp(r.Denom()); half > 0 || half == 0 && n.Bit(0) == 1 {
		n.Add(n, big.NewInt(1))
	}
	return deltaOf(n)
}

// move adds d, with a sign, to a datetime, or its days to a date.
func (d Delta) move(v any, sign Delta) (any, error) {
	if _, isDate := v.(Date); isDate {
		days, _, _ := d.Parts()
		d = Delta(days) * day
	}
	t, _ := AsTime(v)
	t = time.UnixMicro(t.UnixMicro() + int64(sign*d)).In(t.Location())
	if t.Year() < 1 || t.Year() > 9999 {
		return nil, Raise("OverflowError", "date value out of range")
	}
	return TimeLike(v, t), nil
}
