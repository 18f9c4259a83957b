# A broken arbiter is reported within two minutes, and does not disturb a healthy pair.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter down n1
arbiter hung n2
warned n1 n2
served
arbiter works n1
arbiter read-only n2
warned n2
served
arbiter empty n2
wait 11s
warned n2
served
arbiter works n2
protected
# A hung arbiter does not delay a stop.
arbiter hung n1 n2
stop n1
served
start n1
settle
warned n1 n2
no-take-over
arbiter erased
arbiter works n1 n2
protected
crash n2
served
