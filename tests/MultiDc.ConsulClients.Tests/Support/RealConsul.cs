namespace MultiDc.ConsulClients.Tests.Support;

/// <summary>HashiCorp's Consul for development, on the loopback address.</summary>
internal static class RealConsul
{
    /// <summary>Starts it as a job of the shell, and returns the port of its API.</summary>
    public static async Task<int> StartAsync(Shell shell)
    {
        var port = TestPorts.Next();
        await shell.RunAsync(
            $"consul agent -dev -node dc1 -bind 127.0.0.1 -client 127.0.0.1 -log-level warn -hcl disable_update_check=true "
            + $"-http-port {port} -server-port {TestPorts.Next()} -serf-lan-port {TestPorts.Next()} "
            + "-serf-wan-port -1 -dns-port -1 -grpc-port -1 > consul.log 2>&1 &");
        await shell.WaitAsync($"curl 127.0.0.1:{port}/v1/health/node/dc1 | jq -r '.[].Status'", "passing");
        return port;
    }
}
