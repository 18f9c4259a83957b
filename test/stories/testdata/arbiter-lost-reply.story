# A swap or its reply is lost, late or repeated. The repetition wins.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter lost-reply n1
cut n1
served
wins n1
reunite
lead n1
protected
arbiter lost-request n2
crash n1
served
wins n2
reunite
protected
arbiter late-swap n1
crash n2
served
wins n1
reunite
protected
arbiter repeated-swap n2
crash n1
served
wins n2
reunite
protected
arbiter late-reply n1
crash n2
wait 6s
served
wins n1
