namespace MultiDc.ConsulClients.Tests.Clients;

public sealed class OpenTofuTests(ITestOutputHelper output)
{
    // It sends the whole state first, and splits it when it reads that this is too large.
    [ToolsFact, Trait("Tier", "long")]
    public async Task A_state_of_5_MB_is_saved_20_times()
    {
        Assert.Null(Tools.FindProblem("opentofu"));
        await using var shell = await SharedSilo.OpenShellAsync(output);
        await File.WriteAllTextAsync(shell.PathOf("main.tf"), """
            terraform {
              backend "consul" { path = "tofu/state" }
            }
            output "large" {
              value     = file("large.txt")
              sensitive = true
            }
            """);
        await shell.RunAsync("tofu init -input=false");
        for (var round = 0; round < 20; round++)
        {
            await shell.RunAsync("head -c 3750000 /dev/urandom | base64 -w 0 > large.txt && tofu apply -auto-approve -input=false");
        }

        Assert.Equal("same", await shell.RunAsync("tofu output -raw large 2> output.log | cmp - large.txt && echo same"));
    }
}
