package captions

import (
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

const (
	// problemCheckEvery is how often a room's home compares its problems with those in the room's log.
	problemCheckEvery = time.Second
	// problemPause follows each report, so that an unstable server neither fills the log nor makes the notices flicker.
	problemPause = 5 * time.Second
)

// reportProblems keeps the room's log informed of a failing recognizer or translation server, until ctx ends. The room's state then
// carries the problems to the host and to all readers, including those at a CDN. It runs at the room's home.
func (c *roomCaptions) reportProblems(ctx context.Context) {
	for wait.Tick(ctx, problemCheckEvery) {
		s := c.snapshot.Load().state
		problems := c.problems(s)
		if problems.Equal(s.Captions.Problems) || rotunda.CapabilityTranslation.LackedBy(c.host.Mesh.Cores()) {
			continue
		}
		if _, err := c.host.Control.Do(ctx, s.ID, room.Actor{System: true}, room.ReportCaptionProblems{Problems: problems}); err != nil {
			c.host.Logger.Debug("cannot report the problems of the captions", "room", s.ID, "error", err)
		}
		wait.Sleep(ctx, problemPause)
	}
}

// problems returns what fails in the room at this node.
func (c *roomCaptions) problems(s *room.State) (p room.CaptionProblems) {
	if problem := c.recognizerProblem.Load(); problem != nil {
		p.Recognizer, _ = problem.Load().(string)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, tag := range s.TranslationTargets() {
		if c.languages[tag].failing || !c.host.Config.Translation.Serves(s.Fence) && slices.Contains(s.Captions.Translations, tag) {
			p.Translations = append(p.Translations, tag)
		}
	}
	slices.Sort(p.Translations)
	return p
}
