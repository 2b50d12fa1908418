// Runs a program whose flushes can be delayed or failed while it runs:
//
//   faulty-disk CONTROL PROGRAM [ARGUMENT...]
//
// The file CONTROL contains "MILLISECONDS KBIT FULL". Each fsync or fdatasync waits for MILLISECONDS. Unless KBIT is 0, it also waits for
// as long as the bytes appended to its file since the previous flush take at that rate. If FULL is 1, it fails with ENOSPC. A missing file
// means a healthy disk. A change also applies to flushes that are already waiting.
//
// The kernel passes the calls to a child process (see seccomp_unotify(2)), so this also works for programs that bypass libc, such as etcd.
// The program keeps this process's id. Requires Linux 5.19.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { MAX_WAITING = 1024, MAX_DESCRIPTORS = 65536, POLL_MS = 5 };

struct fault { double delay_ms, kbit; int is_full; };
struct flush { __u64 id; double began_ms; long long bytes; };

static struct flush waiting[MAX_WAITING];
static int waiting_count;

static long require(long result, const char *what)
{
    if (result < 0) {
        fprintf(stderr, "faulty-disk: %s: %m\n", what);
        exit(70);
    }
    return result;
}

static double now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

static struct fault read_fault(const char *control)
{
    struct fault fault = { 0 };
    FILE *file = fopen(control, "r");
    if (file) {
        if (fscanf(file, "%lf %lf %d", &fault.delay_ms, &fault.kbit, &fault.is_full) != 3)
            fprintf(stderr, "faulty-disk: %s does not contain three numbers\n", control);
        fclose(file);
    }
    return fault;
}

// Returns how far a descriptor's position has advanced since its previous flush. A lower position means that it names another file now.
static long long appended_bytes(unsigned thread, unsigned descriptor)
{
    static long long positions[MAX_DESCRIPTORS];
    char path[64];
    snprintf(path, sizeof path, "/proc/%u/fdinfo/%u", thread, descriptor);
    FILE *file = descriptor < MAX_DESCRIPTORS ? fopen(path, "r") : NULL;
    if (!file)
        return 0;

    long long before = positions[descriptor];
    if (fscanf(file, "pos: %lld", &positions[descriptor]) != 1)
        positions[descriptor] = 0;
    fclose(file);
    return positions[descriptor] < before ? positions[descriptor] : positions[descriptor] - before;
}

// Here and in release_due, ENOENT means that the caller has been interrupted or killed.
static void receive(int listener)
{
    struct seccomp_notif call = { 0 };
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0)
        waiting[waiting_count++] = (struct flush){ call.id, now_ms(), appended_bytes(call.pid, call.data.args[0]) };
    else if (errno != ENOENT)
        require(-1, "receiving a flush");
}

static void release_due(int listener, struct fault fault)
{
    for (int i = waiting_count - 1; i >= 0; i--) {
        double transfer_ms = fault.kbit > 0 ? waiting[i].bytes * 8 / fault.kbit : 0;
        if (now_ms() < waiting[i].began_ms + fault.delay_ms + transfer_ms)
            continue;

        struct seccomp_notif_resp answer = { .id = waiting[i].id };
        if (fault.is_full)
            answer.error = -ENOSPC;
        else
            answer.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
        if (ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer) != 0 && errno != ENOENT)
            require(-1, "releasing a flush");
        waiting[i] = waiting[--waiting_count];
    }
}

static void serve_until_exit(int program, int listener, const char *control)
{
    for (;;) {
        // When the table is full, further flushes wait in the kernel.
        struct pollfd events[] = { { program, POLLIN, 0 }, { listener, waiting_count < MAX_WAITING ? POLLIN : 0, 0 } };
        require(poll(events, 2, waiting_count > 0 ? POLL_MS : -1), "poll");
        if (events[0].revents)
            return;
        if (events[1].revents & POLLIN)
            receive(listener);
        release_due(listener, read_fault(control));
    }
}

static int intercept_flushes(void)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    struct sock_fprog filter = { sizeof rules / sizeof *rules, rules };
    require(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), "prctl");

    // As with a real disk, signals do not interrupt a waiting flush.
    unsigned flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
    return require(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter), "seccomp (requires Linux 5.19)");
}

int main(int count, char **arguments)
{
    if (count < 3) {
        fputs("usage: faulty-disk CONTROL PROGRAM [ARGUMENT...]\n", stderr);
        return 64;
    }

    int program = require(syscall(SYS_pidfd_open, getpid(), 0), "pidfd_open");
    int listener = intercept_flushes();
    if (require(fork(), "fork") == 0)
        serve_until_exit(program, listener, arguments[1]);
    else
        require(execvp(arguments[2], arguments + 2), arguments[2]);
    return 0;
}
