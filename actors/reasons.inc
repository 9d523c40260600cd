// One row for each reason: its code and its text. reason.h and reason.cpp define ROW and include
// this list. ReasonText explains the placeholders.
//
// A line of the tail reads "host h2 asleep -> waking: TEXT", so the text continues this line. It
// says what happened, to what, and what a person can do about it.

// Admission desk.
ROW(ticket_granted, "{about} gives it an admission ticket and reserves {0m} and {1k}"),
ROW(tickets_in_use, "waits for an admission ticket for {about}: {0n} of {1n} in use"),
ROW(queue_full, "the admission queue of {about} is full: {0n VM} waiting, limit {1n}"),
ROW(no_window, "too few samples from {about} to know its load"),
ROW(cpu_does_not_fit,
    "not enough CPU on {about}: {0m} in use, {1m} reserved, {2m} needed, limit {3m}"),
ROW(memory_does_not_fit,
    "not enough memory on {about}: {0k} in use or given to its VMs, {1k} reserved, {2k} needed, limit "
    "{3k}"),
ROW(host_taken, "{about} takes at most {1n VM} and has {0n}"),
ROW(withdrawn, "no longer needs an admission ticket"),
ROW(ticket_expired, "its admission ticket for {about} expired after {0d}"),
ROW(no_ticket, "cannot start: it has no admission ticket for {about}"),
ROW(migration_started, "its migration starts"),
ROW(arrived, "arrived; the reservation stays until its load is known"),
ROW(not_arrived, "did not arrive; the reservation ends"),
ROW(window_full, "its load is known; the reservation ends"),
ROW(host_quarantined, "gets no VMs for a while: a migration to it lost a VM"),
ROW(host_unusable, "{about} cannot take VMs now"),

// Host.
ROW(host_empty, "has no VMs; waited {0d}"),
ROW(host_empty_off, "has no VMs, and shuts down; waited {0d}"),
ROW(sleeps_by, "{detail}"),
ROW(sleep_too_short,
    "stays awake for {0d}, because a short sleep would not pay for its shutdown and wake"),
ROW(cycles_spent, "stays awake for {0d}, because it has reached power.max_cycles_per_day"),
ROW(no_sample, "no samples from its agent for {0d} (limit {1d}); check the host and its agent"),
ROW(no_libvirt, "libvirt has not answered for {0d} (limit {1d}); check its daemon on the host"),
ROW(samples_zero, "its samples are ignored: all figures are zero"),
ROW(samples_frozen, "its samples are ignored: the figures of the last {0n} are identical"),
ROW(samples_too_much,
    "its samples are ignored: they report {0m} of CPU, but the host has {1n core}"),
ROW(clock_back, "its samples are ignored: its clock stopped or went back by {0d}"),
ROW(clock_ahead, "its samples are ignored: its clock jumped ahead by {0d}"),
ROW(entries_deleted, "nemuri deleted what its agent had written into Redis: {detail}"),
ROW(host_answered, "its agent and libvirt answer, after {0d}"),
ROW(woke_unexpectedly, "woke without a command from nemuri; it slept for {0d}"),
ROW(reported_down, "its agent last reported that the host goes to sleep"),
ROW(power_asleep, "no samples, and its power control reports that it is off or asleep"),
ROW(power_came_on, "a person or its own clock has switched it on"),
ROW(went_off, "is off, but not by nemuri, so it stays off; `nemuri wake` switches it on"),
ROW(went_off_in_use,
    "went off while it had {0n VM}, but not by nemuri, so it stays off; check the host, then "
    "switch it on with `nemuri wake`"),
ROW(confirmed_asleep, "confirmed asleep, {0d} after the command"),
ROW(presumed_off,
    "counts as off, but its power state cannot be read; check its BMC with `nemuri wake`"),
ROW(suspend_refused, "could not go to sleep ({0n failure}), its agent says: {words}"),
ROW(suspend_in_use, "stays awake because it is in use, its agent says: {words}"),
ROW(suspend_not_now, "stays awake because its agent cannot tell whether it is in use: {words}"),
ROW(suspend_timed_out, "did not fall asleep in time ({0n failure})"),
ROW(shutdown_timed_out,
    "its shutdown hangs ({0n failure}); it has no VMs, and nemuri never cuts power; look at its "
    "console, then reset it"),
ROW(command_not_sent, "the command to sleep could not be sent: {detail}"),
ROW(host_needed, "needed by {0n VM}"),
ROW(host_unknown, "woken so that its agent can report its hardware and VMs"),
ROW(host_unseen, "does not answer, and its power state is unknown: woken in case it sleeps"),
ROW(manual_use, "stays awake for {0d} after a person used it: {detail}"),
ROW(wake_requested, "somebody wants to use it"),
ROW(wake_test_started, "wake test: sleeps for {0d}, then nemuri wakes it"),
ROW(wake_test_waking, "wake test: woken after {0d}"),
ROW(wake_test_passed, "wake test passed: awake after {0d}, woken by {detail}"),
ROW(wake_test_failed,
    "wake test failed: the host did not sleep, woke before nemuri woke it, or booted instead "
    "of resuming; it stays awake; if its S3 does not work, set `sleep_mode: poweroff`"),
ROW(alarm_works, "wake test: its clock can switch it on, so power.max_sleep works"),
ROW(alarm_fails,
    "wake test: its clock cannot switch it on; without a controller, it stays off until you "
    "switch it on"),
ROW(wake_test_impossible, "no wake test possible now: {detail}"),
ROW(may_be_on,
    "{detail}may be on: nemuri tried to wake or suspend it, and it has not answered since; "
    "type `nemuri wake {about}`"),
ROW(reserve_wanted,
    "woken as a reserve, in case the load grows further or a host fails"),
ROW(booted_instead,
    "the host booted instead of resuming: it was reset or lost power while asleep, and its "
    "memory is lost"),
ROW(same_machine,
    "left alone: this name leads to the same machine as {about}; check its libvirt_uri in "
    "conf.yaml, and `host` in its agent.ini; if {about} is an old name of this host, remove "
    "that name from conf.yaml"),
ROW(other_machine,
    "left alone: its agent and the libvirt at {detail} are on different machines; check its "
    "libvirt_uri in conf.yaml, `host` and `address` in its agent.ini, and that no second agent "
    "has its name"),
ROW(provides_services,
    "stays awake, because other machines need it: {detail}; to let it sleep anyway, write "
    "may_sleep: true for this host in conf.yaml, unless it runs the controller"),
ROW(maintenance_begun,
    "in maintenance: nemuri moves its VMs away and moves no VM to it, and neither wakes it nor "
    "puts it to sleep; to end this, type nemuri maintenance --end {about}"),
ROW(maintenance_over, "maintenance has ended; nemuri uses the host as before"),
ROW(moved_by_command, "leaves, because you typed nemuri migrate"),
ROW(host_maintained, "{about} is in maintenance, so this VM leaves"),
ROW(maintained_full,
    "in maintenance, but VM {detail} stays here, because no other host can take it now"),
ROW(rule_broken, "may not stay on {about}, by the rule \"{detail}\""),
ROW(rule_stays_broken, "a rule is broken, but its VM cannot go to another host now: {detail}"),
ROW(rule_without_vm, "a rule in conf.yaml matches no running VM; check its `vms`: {detail}"),
ROW(bad_proposal,
    "the policy {about} names a VM or host that is not in the pool, so nemuri ignores this "
    "proposal: {detail}"),
ROW(drain_too_early,
    "not emptied yet: a VM moved or tried to move recently, and a short sleep saves less "
    "energy than the migrations use"),
ROW(host_not_ready, "not ready, so VMs that need this go to other hosts: {detail}"),
ROW(host_ready, "ready: its storage and networks work"),
ROW(host_tried_again, "gets a new check of its storage and networks when a VM needs it"),
ROW(wake_failed, "wake by {about} failed: {words}"),
ROW(wake_timed_out, "did not wake in time ({0n failure}): {detail}"),
ROW(boot_timed_out,
    "is on, but its agent and libvirt do not answer ({0n failure}); look at its console, and at "
    "`systemctl status nemuri-agent libvirtd` there"),
ROW(backoff_over, "the pause after {0n failure} is over"),

// VM.
ROW(first_seen, "found on {about}"),
ROW(settled, "uses {0m} on {about}"),
ROW(host_overloaded,
    "{about} is overloaded: {0p} for {1d} (limit {2p}); this VM uses {3m} and leaves"),
ROW(memory_short,
    "{about} has only {0k} of free memory (limit {1k}); this VM uses {2k} and leaves"),
ROW(host_drained, "leaves {about}, so that the host can sleep"),
ROW(peak_expected, "leaves {about}, whose VMs are likely to need more CPU than it has"),
ROW(makes_room_for, "makes room on {about} for {detail}"),
ROW(drain_planned,
    "is emptied: this saves {0w} and costs {2n migration} ({3j}); the risk of an overload counts "
    "as {1w}"),
ROW(host_costs, "{0w} of power, and the risk of an overload counts as {1w}"),
ROW(drain_costs,
    "emptying it would save {0w} and cost {2n migration} ({3j}); the risk of an overload counts "
    "as {1w}"),
ROW(drain_impossible, "its VMs do not all fit on the other hosts in use, or may not leave now; nemuri wakes a better "
    "host for them once that pays"),
ROW(move_costs,
    "a move adds {0w} of power and {1w} for the risk of an overload, and costs {2j}"),
ROW(load_fell, "no longer has to move: the load of {about} fell to {0p} (limit {1p})"),
ROW(drain_useless,
    "no longer has to move: {about} cannot sleep, because {detail} must stay there"),
ROW(held, "not moved yet: it has just migrated, or nemuri measures its load"),
ROW(cooling_down, "not moved yet: its migration failed or was only proposed ({0n time})"),
ROW(flapping, "not moved yet: it has migrated away and back {0n time} recently"),
ROW(ping_pong, "migrated away and back {0n time} in {1d}; check its load and the thresholds"),
ROW(ping_pong_over,
    "no longer moves too often: it migrated away and back fewer than {0n time} in {1d}"),
ROW(below_return_threshold, "used {0m} over {1d}, below the return threshold of {2m}"),
ROW(above_return_threshold, "uses {0m}, no longer below the return threshold of {1m}"),
ROW(nowhere_to_go, "no host has room for it; tries again every {0d}"),
ROW(no_slot, "waits in the queue of migrations (migration.max_parallel)"),
ROW(slot_timed_out, "stays, because it got no migration slot in {0d}; see nemuri status"),
ROW(moved_in, "migrated to {about} in {1d}, with {0d} downtime"),
ROW(migration_failed, "migration failed, so it stays on {about}: {detail}"),
ROW(moved_by_operator, "you or another program started it on {about}, or migrated it there"),
ROW(unmovable, "cannot be migrated, its host says: {words}"),
ROW(no_host_can_take, "no other host can run it: {detail}"),
ROW(not_in_samples,
    "libvirt on {about} reports it, but the samples from {about} do not: its load is unknown, "
    "and nemuri does not move it; check the agent there"),
ROW(target_cannot_take, "{about} cannot run it: {detail}"),
ROW(target_rejected, "{about} failed the check before a migration: {detail}"),
ROW(cannot_leave, "cannot leave its host: {detail}"),
ROW(check_repeated, "waits until its disks and networks are ready: {detail}"),
ROW(by_precopy, "moves by precopy, because a postcopy is unsafe: {detail}; see nemuri doctor"),
ROW(console_open, "not moved to save power, because that would close its open console"),
ROW(source_full,
    "{detail} cannot leave {about} now: its shared memory would grow by {0k} during the migration, "
    "but only {1k} is free there; free some memory on {about} first"),
ROW(forbidden, "may not run on {about}, by the rule \"{detail}\""),
ROW(excluded, "left alone: see `manage` and `exclude` in conf.yaml, and the label `manage=no`"),
ROW(movable_again, "can be migrated again"),
ROW(stopped, "stopped on {about}: {detail}"),
ROW(broken_in_postcopy,
    "the migration from {about} broke during or after its switch; both hosts may have memory "
    "of the VM, so do not touch it on either host; nemuri tries to repair it, which can take "
    "some minutes; {detail}"),
ROW(lost,
    "no host has a complete copy of it; type `nemuri recover {vm}`; {detail}"),
ROW(may_run_elsewhere,
    "neither host of its migration has a complete copy, but {about} does not answer and may "
    "run it: nemuri waits for {about}"),
ROW(ended_moving,
    "{about} reports that it ended there ({detail}); nemuri does not start it again"),
ROW(paused_by_owner, "left alone while it is paused"),
ROW(foreign_job_running, "left alone while you or another program saves, copies or backs it up"),
ROW(broken_by_owner,
    "a migration that nemuri did not start broke, so the VM does not run; to repair it, type "
    "`nemuri recover {vm}`"),
ROW(in_recovery, "left alone while `nemuri recover` works on it"),
ROW(declared_dead,
    "counts as dead, so its VMs may start elsewhere; it stays in maintenance; if it returns, type "
    "`nemuri recover {about}`"),
ROW(not_started, "was not started on {about}: {detail}"),
ROW(start_asked, "will be started on {about}, as you asked"),
ROW(autostart_waits,
    "marked for autostart on {about}, but waits up to {0d} until {detail} shows that it does not "
    "run there"),
ROW(autostart_begun, "will be started on {about}, because it is marked for autostart"),
ROW(autostart_failed, "is marked for autostart, but cannot start on {about}: {detail}"),
ROW(autostart_elsewhere, "is marked for autostart on {about}, but already runs on {detail}"),
ROW(autostart_over, "no longer waits for its autostart"),
ROW(start_needs_room,
    "waits until other VMs have left {about}, which has too little free memory"),
ROW(makes_room, "leaves, so that a VM can start on {about}"),
ROW(makes_no_room,
    "a VM cannot start on {about} yet, because no other host can take {detail}"),
ROW(start_done, "was started on {about}"),
ROW(stop_asked, "was told to stop, and is not moved meanwhile"),
ROW(not_stopped, "may still run on {about}: {detail}"),
ROW(runs_on_both,
    "runs on {about} and on {detail}, which can destroy its disk; nemuri touches neither copy; "
    "type `nemuri recover {vm}`"),
ROW(other_end_missing,
    "{about} has an incomplete copy of it ({detail}), and no host has shown the rest for {0d}; "
    "nemuri does not touch this copy and keeps {about} awake; ask whoever moved the VM; NEEDS "
    "OPERATOR: nemuri recover {vm}"),
ROW(incomplete_copy_left,
    "{about} still has an incomplete copy of this VM from a broken migration, and cannot sleep. "
    "The VM runs on another host; NEEDS OPERATOR: nemuri recover {vm}"),
ROW(parts_and_copy,
    "{about} and another host have the two parts of a migration of this VM, and {detail} has a "
    "second copy. nemuri touches neither copy; NEEDS OPERATOR: nemuri recover {vm}"),
ROW(hosts_not_configured,
    "an earlier controller was migrating it from {about} to {detail}, but conf.yaml does not name"
    " both; add the missing host, unless it is broken for good; NEEDS OPERATOR: nemuri recover "
    "{vm}"),
ROW(not_ready,
    "cannot be migrated in its present state; if it has just started, try again in a few "
    "seconds"),
ROW(end_in_doubt,
    "nothing moves from or to {about} until the broken migration of {detail} has ended"),
ROW(source_away, "no VM can leave {about} until it is awake and answers"),

// Migration.
ROW(definition_saved, "its definition is saved"),
ROW(snapshots_not_restored,
    "cannot restore its snapshots, checkpoints or autostart flag on {about}, and keeps trying: {detail}"),
ROW(snapshots_restored, "has its snapshots and checkpoints again"),
ROW(event_received, "{about} reports: {detail}"),
ROW(call_ended, "libvirt's migration call has ended; nemuri checks both hosts"),
ROW(status_checked, "a check of {about} shows: {detail}"),
ROW(precopy_too_long, "precopy did not end within {0d} and was stopped"),
ROW(switched_at_limit, "precopy did not end within {0d}: switched to postcopy"),
ROW(switch_overdue,
    "nemuri has seen no switch to {about} within {0d}; check libvirt, the network and the "
    "storage on both hosts"),
ROW(migration_complete,
    "to {about} in {1d}, with {0d} downtime; {2k} sent, {3n page request}, {4n dirty page}/s"),
ROW(in_doubt,
    "the progress of its migration has been unknown for {0d}; the complete VM is still on "
    "{about}, so do not touch it there; {detail}"),
ROW(adopted, "found a running migration from {about} to {detail}"),
ROW(adopted_saved, "an earlier controller was migrating it from {about} to {detail}"),
ROW(adopted_arrived, "arrived on {about}; an earlier controller began its migration"),
ROW(resuming, "the migration is interrupted; nemuri resumes it, attempt {0n} of {1n}"),
ROW(resume_failed, "attempt {0n} of {1n} to resume the migration failed: {detail}"),
ROW(resume_stuck,
    "the migration could not be resumed within {0d}: QEMU hangs, or a host does not answer; NEEDS"
    " OPERATOR: nemuri recover {vm}"),
ROW(resume_slow,
    "resuming the migration takes longer than {0d}, but it continues; consider a higher "
    "migration.resume_timeout"),
ROW(half_open,
    "{about} has waited {0d} for data, but its connection to the source is broken; NEEDS "
    "OPERATOR: nemuri recover {vm}"),
ROW(half_open_ended,
    "{about} has waited {0d} for data, but its connection to the source is broken; its agent "
    "closes it"),
ROW(not_ended, "the agent of {about} did not close the connection: {words}"),
ROW(needs_operator,
    "the migration could not be resumed in {0n attempt}; check the network between its hosts; "
    "NEEDS OPERATOR: nemuri recover {vm}"),
ROW(migration_hangs,
    "no progress for {0d}: a host or its QEMU does not answer, or only one host reports a "
    "failure; NEEDS OPERATOR: nemuri recover {vm}"),
ROW(runs_twice,
    "ran on two hosts, because libvirt lost the target's last message; it still runs on {about}, "
    "and nemuri paused the copy on the target; NEEDS OPERATOR: nemuri recover {vm}"),
ROW(ran_meanwhile,
    "{about} has run this VM during the migration and may have changed its disks, so nemuri does "
    "not resume the migration; NEEDS OPERATOR: nemuri recover {vm}"),
ROW(lost_restarting,
    "neither host has a complete copy: nemuri destroys the remains and starts the VM again; "
    "{detail}"),
ROW(vm_restarted, "started again on {about}; its memory is lost"),

// Pool.
ROW(no_host_free,
    "overloaded: {0p} for {1d} (limit {2p}), but no other host has room, or rules forbid it"),
ROW(no_vm_may_leave,
    "overloaded: {0p} for {1d} (limit {2p}), but none of its busy VMs may leave now"),
ROW(leading_pool, "this controller leads the pool, epoch {0n}"),
ROW(blind_pool, "{detail}; nemuri moves no VM and puts no host to sleep"),
ROW(standing_by, "{about} leads the pool; this controller takes over if that one fails"),
ROW(wakes_all, "has had no working Redis for {0d}, so it wakes {1n host}"),
ROW(budget_spent, "the limit of {0n migration} an hour is reached (migration.max_per_hour)"),
ROW(pause_begun,
    "nemuri moves no VM and puts no host to sleep; to end this, type `nemuri pool resume`"),
ROW(pause_over, "no longer paused"),
ROW(hosts_unreachable,
    "{0n} of {1n} hosts do not report (limit {2p}); nemuri moves no more VMs and puts no host "
    "to sleep"),
ROW(hosts_reachable, "enough hosts report again ({0n} of {1n} do not); nemuri continues"),
ROW(settings_read, "settings read: {detail}"),
ROW(started, "started: {detail}"),
ROW(alert_failed, "alert.command failed, so an alert may not have reached you: {detail}"),
ROW(alert_works, "alert.command works again"),
ROW(alert_expired, "no more alerts about this loss (alert.lost_for), after {0n message}"),
ROW(host_removed, "removed from conf.yaml"),
ROW(removed_in_use,
    "removed from conf.yaml, but still has {0n VM}, running or shut off; nemuri will forget "
    "them, and `nemuri start` could then start an old copy on another host; move them away, or "
    "add the host again"),
ROW(dry_run_only, "dry run: nemuri would {detail}"),
