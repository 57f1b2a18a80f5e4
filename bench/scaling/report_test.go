package scaling_test

import (
	"fmt"
	"os"
	"text/tabwriter"
)

// allowedGrowth is how many times as much a host may cost in a fleet of ten times the size.
const allowedGrowth = 1.3

// rows are the printed quantities, with the units of the total and of the share of one host.
var rows = []struct {
	quantity         quantity
	name             string
	total, each      string
	perTotal, perOne float64
}{
	{serversCPU, "CPU, servers and runs", "s", "ms", 1, 1e3},
	{serveCPU, "  servers alone", "s", "ms", 1, 1e3},
	{postgresCPU, "CPU, PostgreSQL", "s", "ms", 1, 1e3},
	{serversMemory, "peak memory, servers and runs", "MB", "KB", 1e-6, 1e-3},
	{postgresMemory, "peak memory, PostgreSQL", "MB", "KB", 1e-6, 1e-3},
	{transactions, "transactions", "", "", 1, 1},
	{writingTransactions, "  that write", "", "", 1, 1},
	{rowsRead, "rows read", "", "", 1, 1},
	{databaseSize, "size of the database", "MB", "KB", 1e-6, 1e-3},
}

const legend = `"net" leaves out the cost of time and of empty servers. From CPU time, transactions and rows, it subtracts what idling
takes in the same time: with all agents for a check, and without any otherwise. From memory and size, it subtracts those of empty servers.
A ratio compares the cost of a host with that at a tenth of the size. "!" marks one above %.1f, and "-" one whose base is not positive.
`

// cost is what a phase used for each host.
type cost struct{ gross, net usage }

// costOf divides a measurement among hosts. idle is the phase whose rates are the cost of time.
func costOf(m, empty, idle measurement, hosts int) (c cost) {
	for q := range quantities {
		base := idle.usage[q] * (m.wall + settleTime).Seconds() / (idle.wall + settleTime).Seconds()
		if q.isLevel() {
			base = empty.usage[q]
		}
		c.gross[q], c.net[q] = m.usage[q]/float64(hosts), (m.usage[q]-base)/float64(hosts)
	}
	return c
}

// printPhase prints a table. each is nil without hosts, and tenth is nil at the smaller size.
func printPhase(title string, m measurement, each, tenth *cost) {
	fmt.Printf("\n== %s: %.1f s, measured for %.0f s more; the simulator took %.1f s of CPU and %.0f MB\n",
		title, m.wall.Seconds(), settleTime.Seconds(), m.usage[simulatorCPU], m.usage[simulatorMemory]/1e6)
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 3, ' ', 0)
	header := "\ttotal"
	if each != nil {
		header += "\tper host\tnet"
	}
	if tenth != nil {
		header += "\tratio\tnet ratio"
	}
	fmt.Fprintln(w, header)
	for _, r := range rows {
		q := r.quantity
		fmt.Fprintf(w, "%s\t%s %s", r.name, figure(m.usage[q]*r.perTotal), r.total)
		if each != nil {
			fmt.Fprintf(w, "\t%s %s\t%s %[2]s", figure(each.gross[q]*r.perOne), r.each, figure(each.net[q]*r.perOne))
		}
		if tenth != nil {
			fmt.Fprintf(w, "\t%s\t%s", ratio(each.gross[q], tenth.gross[q]), ratio(each.net[q], tenth.net[q]))
		}
		fmt.Fprintln(w)
	}
	_ = w.Flush() // to standard output
}

// figure formats a number with at least three digits.
func figure(n float64) string {
	if n >= 100 || n <= -100 {
		return fmt.Sprintf("%.0f", n)
	}
	return fmt.Sprintf("%.3g", n)
}

func ratio(large, small float64) string {
	switch {
	case small <= 0:
		return "-"
	case large/small > allowedGrowth:
		return fmt.Sprintf("%.2f !", large/small)
	}
	return fmt.Sprintf("%.2f", large/small)
}
