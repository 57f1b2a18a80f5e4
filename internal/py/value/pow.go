package value

import (
	"math"
	"math/big"
)

// Pow64 is x to the power y rounded to the nearest float, as C libraries
// compute it; math.Pow may be off in the last place, which shows in printed
// results such as 27 ** (1/3).
func Pow64(x, y float64) float64 {
	r := math.Pow(x, y)
	a := math.Abs(r)
	if x == 0 || x == 1 || a == 0 || a < 1e-300 || math.IsInf(r, 0) || math.IsNaN(r) || y == 1 || math.IsInf(x, 0) {
		return r
	}
	t := new(big.Float).SetPrec(powPrec).SetFloat64(y)
	t.Mul(t, bigLog(math.Abs(x)))
	f, _ := bigExp(t).Float64()
	return math.Copysign(f, r)
}

// Log64 is the natural logarithm rounded to the nearest float; math.Log may be off in the last place.
func Log64(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return math.Log(x)
	}
	f, _ := bigLog(x).Float64()
	return f
}

// Log10 is the decimal logarithm, rounded as glibc does it: the exponent of x and its mantissa contribute
// separately. math.Log10(1e15) is less than 15.
func Log10(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return math.Log10(x)
	}
	const high = 0x1.34413509f6p-2 // the leading bits of log10(2), whose product with an exponent is exact
	const low = math.Ln2/math.Ln10 - high
	mantissa, exponent := math.Frexp(x)
	if exponent > 0 {
		mantissa *= 2
		exponent--
	}
	e := float64(exponent)
	return float64(e*low) + float64(math.Log10E*Log64(mantissa)) + float64(e*high) // the conversions prevent fused operations
}

// sinCos is math.Sincos rounded to the nearest float, for an angle below 2**54.
func sinCos(angle float64) (sin, cos float64) {
	turn, _ := bigFloat(0).SetString("6.28318530717958647692528676655900576839433879875021")
	x := bigFloat(math.Round(angle / (2 * math.Pi)))
	x.Sub(bigFloat(angle), x.Mul(x, turn))
	sums, term := [2]*big.Float{bigFloat(0), bigFloat(0)}, bigFloat(1)
	for i := range 100 {
		sums[i%2].Add(sums[i%2], term)
		term.Mul(term, x)
		term.Quo(term, bigFloat(float64(i+1)))
		if i%2 == 1 {
			term.Neg(term)
		}
	}
	cos, _ = sums[0].Float64()
	sin, _ = sums[1].Float64()
	return sin, cos
}

const powPrec = 160

func bigFloat(f float64) *big.Float { return new(big.Float).SetPrec(powPrec).SetFloat64(f) }

// atanh2 is 2*atanh(z) by its series; |z| is at most a third.
func atanh2(z *big.Float) *big.Float {
	z2 := new(big.Float).SetPrec(powPrec).Mul(z, z)
	sum := bigFloat(0)
	p := new(big.Float).SetPrec(powPrec).Set(z)
	for k := 1; k < 110; k += 2 {
		term := new(big.Float).SetPrec(powPrec).Quo(p, bigFloat(float64(k)))
		sum.Add(sum, term)
		if term.Sign() == 0 || term.MantExp(nil) < sum.MantExp(nil)-powPrec {
			break
		}
		p.Mul(p, z2)
	}
	return sum.Mul(sum, bigFloat(2))
}

func bigLn2() *big.Float {
	return atanh2(new(big.Float).SetPrec(powPrec).Quo(bigFloat(1), bigFloat(3)))
}

// bigLog is the natural logarithm of x > 0.
func bigLog(x float64) *big.Float {
	m, e := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m *= 2
		e--
	}
	num := new(big.Float).SetPrec(powPrec).Sub(bigFloat(m), bigFloat(1))
	den := new(big.Float).SetPrec(powPrec).Add(bigFloat(m), bigFloat(1))
	l := atanh2(num.Quo(num, den))
	return l.Add(l, new(big.Float).SetPrec(powPrec).Mul(bigFloat(float64(e)), bigLn2()))
}

// bigExp is e to the power t, for |t| below 1100.
func bigExp(t *big.Float) *big.Float {
	ln2 := bigLn2()
	f, _ := new(big.Float).Quo(t, ln2).Float64()
	k := math.Round(f)
	r := new(big.Float).SetPrec(powPrec).Sub(t, new(big.Float).SetPrec(powPrec).Mul(bigFloat(k), ln2))
	sum, term := bigFloat(1), bigFloat(1)
	for i := 1; i < 60; i++ {
		term.Mul(term, r)
		term.Quo(term, bigFloat(float64(i)))
		sum.Add(sum, term)
		if term.Sign() == 0 || term.MantExp(nil) < -powPrec {
			break
		}
	}
	return sum.SetMantExp(sum, int(k))
}
