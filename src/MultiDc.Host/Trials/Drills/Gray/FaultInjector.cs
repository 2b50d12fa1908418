using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MultiDc.Trials.Drills.Gray;

/// <summary>
/// Applies a fault to MultiDc and etcd, from outside their processes. It avoids <c>local.sh</c> where it can, because starting a script
/// takes too long for a fast rhythm.
/// </summary>
internal sealed class FaultInjector(GrayFault fault, DrillStage stage)
{
    private const int SigKill = 9;
    private const int SigCont = 18;
    private const int SigStop = 19;

    private IEnumerable<string> Victims => fault.Victim is { } victim ? [victim] : stage.System.Datacenters;

    /// <summary>Keeps the fault active while some work runs. It also ends the fault if the work fails or is canceled.</summary>
    public async Task<T> DuringAsync<T>(Func<Task<T>> work)
    {
        using var ending = new CancellationTokenSource();
        var rhythm = Task.CompletedTask;
        try
        {
            await SetAsync(isActive: true);
            if (fault.ActiveMs < fault.PeriodMs)
            {
                rhythm = AlternateAsync(ending.Token);
            }

            return await work();
        }
        finally
        {
            await ending.CancelAsync();
            await rhythm;
            await SetAsync(isActive: false);
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int SendSignal(int process, int signal);

    private async Task AlternateAsync(CancellationToken ending)
    {
        for (var isActive = true; ; isActive = !isActive)
        {
            var length = TimeSpan.FromMilliseconds(isActive ? fault.ActiveMs : fault.PeriodMs - fault.ActiveMs);
            await Task.Delay(length, stage.Time, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ending.IsCancellationRequested)
            {
                return;
            }

            await SetAsync(!isActive);
        }
    }

    private async Task SetAsync(bool isActive)
    {
        switch (fault.Kind)
        {
            case GrayKind.Kill when isActive:
                Signal(SigKill);
                break;
            case GrayKind.Starved:
                Signal(isActive ? SigStop : SigCont);
                break;
            case GrayKind.SlowDisk or GrayKind.OverloadDisk:
                SetDisks(isActive, fault.DelayMs);
                break;
            case GrayKind.HungDisk:
                SetDisks(isActive, int.MaxValue);
                break;
            case GrayKind.FullDisk:
                SetDisks(isActive, 0, isFull: true);
                break;
            case GrayKind.SlowLink:
                await SetLinksAsync(isActive, new { SlowMs = fault.DelayMs / 2.0 });
                break;
            case GrayKind.NarrowLink or GrayKind.Bulk or GrayKind.OverloadLink:
                await SetLinksAsync(isActive, new { RateKbit = fault.Kbit });
                break;
            case GrayKind.LossyLink:
                await SetLinksAsync(isActive, new { Loss = fault.LossPercent / 100.0 });
                break;
            case GrayKind.FlappingLink:
                await SetLinksAsync(isActive, new { Cut = true });
                break;
            case GrayKind.CutLink:
                await SetLinksAsync(isActive, new { Cut = true }, fault.OtherEnd);
                break;
            case GrayKind.IncomingHang:
                await BlockAsync(isActive ? "incoming" : "none");
                break;
            case GrayKind.ClientsCut:
                await BlockAsync(isActive ? "clients" : "none");
                break;
        }
    }

    private void Signal(int signal)
    {
        foreach (var name in Victims.SelectMany(victim => stage.System.Silos[victim].Append($"{victim}-etcd")))
        {
            if (stage.System.ProcessIdOf(name) is > 0 and var process && SendSignal(process, signal) != 0)
            {
                stage.Tell($"{name} did not receive signal {signal}; it may have exited");
            }
        }
    }

    // See infra/local/faulty-disk.c. The rename keeps it from reading a half-written file.
    private void SetDisks(bool isActive, int delayMs, bool isFull = false)
    {
        foreach (var control in Victims.Select(victim => stage.System.DiskControls[victim]))
        {
            File.WriteAllText($"{control}.new", isActive ? $"{delayMs} {fault.Kbit} {Convert.ToInt32(isFull)}" : "0 0 0");
            File.Move($"{control}.new", control, overwrite: true);
        }
    }

    private Task BlockAsync(string what) =>
        Task.WhenAll(Victims.Select(victim => stage.System.DoAsync(CancellationToken.None, "block", victim, what)));

    // See ControlRequest in infra/wan.
    private async Task SetLinksAsync(bool isActive, object rules, string otherEnd = "*")
    {
        var links = Victims.SelectMany(victim => new[] { $"{victim}:{otherEnd}", $"{otherEnd}:{victim}" });
        var request = new { Version = 1, Command = isActive ? "set" : "heal", Links = links, Rules = rules };
        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(Path.Combine(stage.System.Folder, "wan.socket")));
            await socket.SendAsync(Encoding.UTF8.GetBytes($"{JsonSerializer.Serialize(request, JsonSerializerOptions.Web)}\n"));
            using var reader = new StreamReader(new NetworkStream(socket));
            var reply = await reader.ReadLineAsync() ?? throw new IOException("it closed the connection");
            if (JsonNode.Parse(reply)!["error"] is { } error)
            {
                throw new DrillFailedException($"the WAN refused {fault.Name}: {error}");
            }
        }
        catch (Exception exception) when (exception is SocketException or IOException)
        {
            throw new DrillFailedException($"the WAN does not answer: {exception.Message}");
        }
    }
}
