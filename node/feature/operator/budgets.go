package operator

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/node/ops/admin"
)

type (
	budgetsBody struct {
		Budgets []budget.Status `json:"budgets" nullable:"false" doc:"The spent budgets, in order of their names."`
	}
	// BudgetCall names a storage budget.
	BudgetCall struct {
		Budget budget.Name `path:"budget" maxLength:"80" example:"guest:g_7h2k9m4p" doc:"The budget's name."`
	}
)

// The actions on storage budgets.
var (
	AdminBudgets = actions.DeclareList("GET /v1/moderation/budgets", (*routes).listBudgets,
		func(list *api.BodyOf[budgetsBody]) []budget.Status { return list.Body.Budgets }, api.Operation{
			ID: "listBudgets", Method: http.MethodGet, Path: "/budgets", Summary: "List spent storage budgets", Audit: api.NotAudited,
		})
	AdminResetBudget = actions.Declare("DELETE /v1/moderation/budgets/{budget}", (*routes).resetBudget, api.Operation{
		ID: "resetBudget", Method: http.MethodDelete, Path: "/budgets/{budget}", Summary: "Refill a storage budget", Audit: api.AuditChange,
		Status: http.StatusNoContent, Errors: append([]int{http.StatusNotFound}, api.WriteErrors...),
	})
)

func (a *routes) listBudgets(context.Context, *admin.None) (*api.BodyOf[budgetsBody], error) {
	return &api.BodyOf[budgetsBody]{Body: budgetsBody{a.cfg.Ledger.Spent()}}, nil
}

func (a *routes) resetBudget(ctx context.Context, in *BudgetCall) (budget.Status, error) {
	err := a.cfg.Ledger.Reset(ctx, in.Budget)
	switch {
	case errors.Is(err, budget.ErrUnknown):
		err = missingError(fmt.Sprintf("the budget %s is unused or does not exist", in.Budget))
	case errors.Is(err, eventlog.ErrUnknown):
		err = control.ErrUnknownOutcome
	case err != nil:
		err = fmt.Errorf("%w: %w", control.ErrUnavailable, err)
	}
	return a.cfg.Ledger.Status(in.Budget), a.Audited(ctx, audit.Entry{Target: string(in.Budget)}, err)
}
