package oidc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda/internal/dependency"
)

const (
	// faultLife is how long the fault of a sign-in is reported if no later sign-in succeeds. It exceeds the delay of the alert.
	faultLife = time.Hour
	// recheckEvery limits the probes that failed sign-ins cause.
	recheckEvery = time.Minute
)

var keys = dependency.Keys{Address: "oidc.issuer", Credentials: "oidc.client_secret_file"}

func misconfigured(key, remedy, format string, args ...any) error {
	return &dependency.Fault{Cause: dependency.Configuration, Key: key, Remedy: remedy, Err: fmt.Errorf(format, args...)}
}

// unverified marks a fault that a user could also cause on purpose, for example by editing the callback URL.
type unverified struct{ error }

func (u unverified) Unwrap() error { return u.error }

// history summarizes the sign-ins at this node. Some faults appear only after a user has entered their password, so a probe
// cannot see them.
type history struct {
	fault     error
	faultAt   time.Time
	rechecked time.Time
}

// observe records the result of a sign-in. An unverified fault is never recorded, and only causes a probe.
func (p *Provider) observe(ctx context.Context, err error) {
	fault, isFault := errors.AsType[*dependency.Fault](err)
	if ctx.Err() != nil || err != nil && !isFault {
		return
	}
	p.mu.Lock()
	h, now := &p.history, p.cfg.Now()
	doubted := errors.As(err, new(unverified))
	recheck := doubted && now.Sub(h.rechecked).Abs() >= recheckEvery
	switch {
	case err == nil:
		h.fault = nil
	case recheck:
		h.rechecked = now
	case !doubted && (fault.Cause == dependency.Configuration || fault.Cause == dependency.Credentials):
		h.fault, h.faultAt = fault, now
	}
	p.mu.Unlock()
	if recheck {
		err = p.diagnose(ctx)
	}
	if (recheck || !doubted) && ctx.Err() == nil {
		p.cfg.Dependencies.Record(dependency.SignIn, p.cfg.Issuer, err)
	}
}

// diagnose returns the fault that check finds, or else that of a recent sign-in.
func (p *Provider) diagnose(ctx context.Context) error {
	err := p.check(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	h := &p.history
	if h.fault == nil || p.cfg.Now().Sub(h.faultAt) > faultLife {
		return err
	}
	if err == nil {
		return fmt.Errorf("the last sign-in failed: %w", h.fault)
	}
	if dependency.Diagnose(err).Remedy == dependency.Diagnose(h.fault).Remedy {
		h.fault = nil // probes see this fault, so they also see its repair
	}
	return err
}
