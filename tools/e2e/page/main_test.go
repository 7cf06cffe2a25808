// Package page tests the web client in real browsers.
package page

import (
	"testing"

	"rotunda/tools/e2e"
)

// long lists the tests that only `make thorough` runs. Each comment names what CI runs instead.
var long = []string{
	// `make test` has already run the main path.
	"TestAHostSpeaksOnOneNodeAndIsHeardOnAnother",
	// TestRandomWalk, TestPageScreens and the other tests' brief checks of each screen.
	"TestCalmPage", "TestPageStatusChips", "TestPageLayout", "TestBranding", "TestBotsAreMarked", "TestLostMajorityIsExplained",
	// TestPageHostsEvening, TestPageModeration, TestPageRecurringRoom, TestPageLowersFloorUnderQuietInterpreter and control/room.
	"TestPageHostTools", "TestPageHostOnPhone", "TestPageModes", "TestPageHandoff", "TestPageModerationReasons", "TestPageScheduledRoom",
	"TestPageInterpretation", "TestPageLobby", "TestPageMuteIsAlwaysWithinReach",
	// TestPageReplay, TestNothingIsRecordedOrPublishedUnnoticed and node/meshtest/features.
	"TestRecordAndReplay", "TestPageKeptReplay", "TestPageTranscript", "TestPageHostLeaves",
	// offers.test.ts, control/room, control/auth/oidc and node/feature/recording.
	"TestPageTurnsOfferWhatWorks", "TestPageRefusesInSentences", "TestReplayAfterAMove", "TestAccountsOnlyOffers",
	// TestPagePrivateSeries, control/api/routes and node/meshtest.
	"TestPageSeriesLinks", "TestOneLinkFollowsASeries", "TestAMonthOfAShow", "TestPageSeriesAndStatistics",
	// text.test.ts and TestPageBudget.
	"TestPageLanguages",
	// The web client's unit tests, control/auth/oidc and node/meshtest/access.
	"TestPeopleSignIn", "TestOnePersonTwoDevices", "TestBrowsersUseAnEdge", "TestPageWithoutStorage", "TestPageMicrophoneCheck",
	"TestRealProvider", "TestPageExplainsWhyAListenerCannotHear", "TestPageCommandsPassWithManyTabs",
	"TestPageReviewsSpeechFromAnOutage", "TestPageReportsASilentMicrophone", "TestPageHostChecksHerAudio",
	// node/feature/operator, node/feature/playback and node/meshtest/features.
	"TestOverloadedNodeIsNamed",
	// TestPagePlaysAFile, graph.test.ts, bypass.test.ts and noise-blend.test.ts.
	"TestNoiseFilterNeverSilencesASpeaker", "TestNoiseFilterInAnApp", "TestNoiseFilterOnPhones", "TestKitchenShowInFirefox", "TestPagePlaysATab",
	// TestFirefox, and the same stories in Chromium.
	"TestConsoleInFirefox", "TestFirefoxResumesAfterOutage", "TestFirefoxWithoutCookies", "TestPageComfortNoiseInFirefox", "TestWebKit",
	// TestBadEvening and TestConsoleSignIn.
	"TestConsoleModeration", "TestPageConsoleWithSixtyNodes", "TestConsoleReportScreens", "TestConsoleRooms", "TestConsoleNodes", "TestConsoleTakedown",
	// TestPageResumesAfterOutage, node/media/httpstream and node/meshtest/audio.
	"TestPageCatchUpWithoutMediaSource", "TestEmbeddedPlayerReportsAndCatchesUp", "TestPageHTTPPlayerAfterPause", "TestPageAudioMatchesDirectCall",
	"TestPageCatchUpAfterOutage", "TestPageCatchesUpOnAnIPhone",
	// TestEmbeddedPlayer, TestASpeakersPageIsDrained and node/meshtest/failover.
	"TestAListenersNodeFallsSilent", "TestASpeakersPageFallsSilent", "TestANodeIsDrained", "TestEmbeddedPlayerFailover", "TestTheOnlyNodeRestarts",
	"TestBrowsersAtAnEdgeWithoutCore", "TestAPageGoesToTheNearestNode", "TestAListenerMovesWithoutAGap", "TestPublicName",
	// TestPageListensOverTCP, TestHTTPStreamThroughAProxy, node/media/portmux and node/media/turn.
	"TestTCPLoadBalancer", "TestOnlyPort443", "TestTURNThroughAProxy", "TestListeningThroughTURN", "TestPlainHTTPSharesTheMediaPort",
	// TestPageAsksFollowerForName, TestPageRecurringRoom and node/feature/push.
	"TestAudienceComesBack", "TestPushInFirefox", "TestFollowAndRemind",
	// The tests of announcements in node/meshtest/features.
	"TestAnnouncementsInThePage",
	// TestPageGuestIdentity, TestPageHostProfile, linkify.test.ts and control/api.
	"TestPageRecoveryLink", "TestPageFollowsASpeaker",
	// TestPagePhoneListens and TestPagePhonePlaysFilesAndSeeks.
	"TestAndroidListensThroughALongSilence", "TestAndroidWaitsForAScheduledRoom", "TestPagePhoneCatchesUpWhileLocked", "TestPagePhoneStreamsWhileLocked",
	"TestPageOnAnOldIPhone",
	// TestPagePublicClient, TestPageReactExample and TestPagePhoneListensInOtherPlayers.
	"TestExamplePages", "TestExampleBackends", "TestSystemMediaControls",
	// TestPageCaptions, and the stories about recognizers, residency and waiting lines in node/meshtest.
	"TestPageCaptionsOnDevices", "TestPageWithoutLanguagePacks", "TestPageOffersInWords", // also on-device.test.ts
	"TestMachineCaptionsFromSpeech", "TestResidencyInThePage", "TestWaitingInLine",
	// captions.test.ts, node/translate and the tests of translation in node/meshtest/features.
	"TestTranslatedSpeech", "TestTranslationAtACDN",
	// TestOverflowListenerTakesPart, overflow.test.ts, and the HLS tests in node/meshtest/features.
	"TestOverflowListenersLeaveTheCDN", "TestOverflowOnAnIPhone", "TestOverflowInOtherPlayers",
}

// alone lists the tests of the noise filter's model, which a busy machine turns off, and of tab capture, which drops samples on one.
// TestRecordAndReplay runs axe in speakers' pages. On a busy machine, that can block a page for so long that it mutes its user.
// TestReadmePicture connects thousands of listeners.
var alone = []string{
	"TestNoiseFilterNeverSilencesASpeaker", "TestNoiseFilterInAnApp", "TestNoiseFilterOnPhones", "TestKitchenShowInFirefox", "TestPagePlaysATab",
	"TestRecordAndReplay", "TestReadmePicture",
}

func TestMain(m *testing.M) {
	defer closeShared()
	e2e.Suite{PerCore: 1.5, Long: long, Alone: alone}.Main(m)
}
