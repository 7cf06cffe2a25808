package operate

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/budget"
	"rotunda/node/feature/operator"
	"rotunda/node/ops/admin"
)

func init() { register(newBudgets) }

func newBudgets(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "budgets",
		Short: "List and reset spent storage budgets",
		Long: `List the users, addresses and rooms that have spent their storage budget, or refill a budget on all nodes.
A budget is named guest:USER, account:USER, address:HASH or room:ID.

  rotunda budgets
  rotunda budgets reset guest:g_7h2k9m4p`,
	}
	c.AddCommand(newBudgetsReset(t))
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		header := []string{"BUDGET", "USED", "SIZE", "SPENT UNTIL"}
		return n.List(ctx, operator.AdminBudgets, admin.None{}, "No budget is spent.", header, func(s budget.Status) []string {
			return []string{string(s.Name), binarySize(s.Used), binarySize(s.Limit), timestamp(s.RetryAt)}
		})
	})
}

func newBudgetsReset(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "reset BUDGET",
		Short: "Refill a budget",
		Args:  cli.Arguments(1, "specify one budget; `rotunda budgets` lists them"),
	}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		return n.Show(ctx, operator.AdminResetBudget, operator.BudgetCall{Budget: budget.Name(args[0])}, func(s budget.Status) error {
			_, err := fmt.Fprintf(t.Out, "reset the budget %s\n", s.Name)
			return err
		})
	})
}
