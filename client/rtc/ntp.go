package rtc

import "time"

// fromNTP converts an NTP time: seconds since 1900 and a 32-bit fraction (RFC 3550 §4). It repeats from 2036 on.
func fromNTP(ntp uint64) time.Time {
	return time.Unix(int64(ntp>>32)-ntpEpoch, int64(ntp&0xffffffff*uint64(time.Second)>>32))
}

// ntpEpoch is 1900 in Unix seconds, negated.
const ntpEpoch = 2208988800
