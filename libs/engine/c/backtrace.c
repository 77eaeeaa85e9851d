/* Writes a backtrace to stderr when the process receives a fatal signal. musl has no backtrace(). */
#if __has_include(<execinfo.h>)
#include <execinfo.h>
#include <signal.h>
#include <unistd.h>

#define MAX_FRAMES 32

static void on_fatal_signal(int number)
{
	static const char heading[] = "Backtrace of the database process:\n";
	void *frames[MAX_FRAMES];
	if (write(STDERR_FILENO, heading, sizeof heading - 1) > 0) {
		backtrace_symbols_fd(frames, backtrace(frames, MAX_FRAMES), STDERR_FILENO);
	}
	/* SA_RESETHAND has restored the default action. */
	raise(number);
}

/* Replaces the handlers of the whole process, so only a process that exists for the node may call it. */
MICROCLUSTER_EXPORT void microcluster_report_crashes(void)
{
	/* The first call loads the unwinder, which is not safe in a signal handler. */
	void *frame;
	backtrace(&frame, 1);

	const int signals[] = { SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT };
	struct sigaction action = { .sa_handler = on_fatal_signal, .sa_flags = SA_RESETHAND };
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++) {
		sigaction(signals[i], &action, NULL);
	}
}
#endif
