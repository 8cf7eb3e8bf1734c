/* Records a command's outcome and maps it to dsh's exit status. */
#include "outcome.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "diagnostic.h"
#include "signals.h"

void outcome_not_started(struct outcome *outcome, const char *format, ...)
{
	int error = errno;
	va_list values;
	outcome->kind = OUTCOME_NOT_STARTED;
	outcome->value = FAILURE_NO_NODE;
	va_start(values, format);
	vsnprintf(outcome->message, sizeof outcome->message, format, values);
	va_end(values);
	errno = error;
}

void outcome_exec_failed(struct outcome *outcome, const struct failure *failure)
{
	outcome_not_started(outcome, "%s", failure->message);
	outcome->value = (int)failure->reason;
}

void outcome_lost(struct outcome *outcome, const char *format, ...)
{
	va_list values;
	outcome->kind = OUTCOME_LOST;
	va_start(values, format);
	vsnprintf(outcome->message, sizeof outcome->message, format, values);
	va_end(values);
}

void outcome_override_success(struct outcome *outcome, int status)
{
	if (outcome->kind == OUTCOME_EXITED && outcome->value == 0)
		outcome->value = status;
}

static int exit_status_for_failure(int reason)
{
	switch (reason) {
	case FAILURE_NOT_FOUND:
		return EXIT_NOT_FOUND;
	case FAILURE_NOT_EXECUTABLE:
		return EXIT_NOT_EXECUTABLE;
	case FAILURE_INCOHERENT:
		return EXIT_INCOHERENT;
	default:
		return EXIT_NOT_STARTED;
	}
}

_Noreturn void outcome_exit(const struct outcome *outcome)
{
	switch (outcome->kind) {
	case OUTCOME_EXITED:
		_exit(outcome->value);
	case OUTCOME_SIGNALED:
		die_by_signal(outcome->value);
	case OUTCOME_NOT_STARTED:
		print_diagnostic("%s", outcome->message);
		_exit(exit_status_for_failure(outcome->value));
	case OUTCOME_TIMED_OUT:
		_exit(EXIT_TIMEOUT);
	case OUTCOME_LOST:
		print_diagnostic("%s", outcome->message);
		_exit(EXIT_LOST);
	}
	_exit(EXIT_NOT_STARTED);
}
