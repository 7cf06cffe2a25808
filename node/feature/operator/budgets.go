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
)

type (
	budgetsBody struct {
		Budgets []spentBudget `json:"budgets" nullable:"false" doc:"The spent budgets, in order of their names."`
	}
	spentBudget budget.Status
	budgetCall  struct {
		Budget budget.Name `path:"budget" maxLength:"80" example:"guest:g_7h2k9m4p" doc:"The budget's name."`
	}
)

func (a *routes) registerBudgets() {
	const tag, root = "Operator", "/v1/operator/budgets"
	api.Register(a, api.Operation{
		ID: "listBudgets", Method: http.MethodGet, Path: root, Tag: tag, Summary: "List spent storage budgets",
		NeedsToken: true, Edge: api.Proxy, Tokens: api.OperatorTokens, Audit: api.NotAudited,
	}, func(context.Context, *struct{}) (*api.BodyOf[budgetsBody], error) {
		all := []spentBudget{}
		for _, s := range a.cfg.Ledger.Spent() {
			all = append(all, spentBudget(s))
		}
		return &api.BodyOf[budgetsBody]{Body: budgetsBody{all}}, nil
	})
	api.Register(a, api.Operation{
		ID: "resetBudget", Method: http.MethodDelete, Path: root + "/{budget}", Tag: tag, Summary: "Refill a storage budget",
		NeedsToken: true, Status: http.StatusNoContent, Errors: append([]int{http.StatusNotFound}, api.WriteErrors...),
		Edge: api.Proxy, Tokens: api.OperatorTokens, Audit: api.AuditChange,
	}, func(ctx context.Context, in *budgetCall) (*api.EmptyResponse, error) {
		return &api.EmptyResponse{}, a.resetBudget(ctx, in.Budget)
	})
}

func (a *routes) resetBudget(ctx context.Context, name budget.Name) error {
	err := a.cfg.Ledger.Reset(ctx, name)
	switch {
	case errors.Is(err, budget.ErrUnknown):
		err = missingError(fmt.Sprintf("the budget %s is unused or does not exist", name))
	case errors.Is(err, eventlog.ErrUnknown):
		err = control.ErrUnknownOutcome
	case err != nil:
		err = fmt.Errorf("%w: %w", control.ErrUnavailable, err)
	}
	return a.Audited(ctx, audit.Entry{Action: "resetBudget", Target: string(name)}, err)
}
