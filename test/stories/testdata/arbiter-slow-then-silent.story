# A person waits for as long as the other node may ask, which counts from their last contact.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter down n1 n2
slow-disk 6s n2
wait 90s
cut n1
slow-disk 0s n2
wait 10s
try-take-over n1
recovers n1
arbiter works n2
lacks-quorum n2
reunite
served
