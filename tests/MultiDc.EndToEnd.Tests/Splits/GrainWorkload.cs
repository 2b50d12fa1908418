using System.Collections.Concurrent;

namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>Adds numbers to several grains in turn. They keep all numbers, so a later write cannot hide a lost one.</summary>
internal sealed class GrainWorkload(ApplicationProcess application, string path, int grains) : IWorkload
{
    private readonly ConcurrentQueue<int> acknowledged = [];
    private int next;

    public string Name => path;

    public ApplicationProcess Application => application;

    public int Acknowledged => acknowledged.Count;

    public async Task WriteAsync()
    {
        var number = next++;
        using var response = await application.TrySendAsync(HttpMethod.Post, $"{PathOf(number)}/{number}");
        if (response is not null)
        {
            acknowledged.Enqueue(number);
        }
    }

    public async Task RequireAllAsync(ApplicationProcess reader)
    {
        foreach (var grain in acknowledged.GroupBy(PathOf))
        {
            var stored = await reader.GetAsync<int[]>(grain.Key);
            var lost = grain.Except(stored).ToList();
            Assert.True(lost.Count == 0, $"violation: {grain.Key} has lost {string.Join(", ", lost)}");
            Assert.True(stored.Distinct().Count() == stored.Length, $"violation: {grain.Key} has a number twice");
        }
    }

    private string PathOf(int number) => $"{path}-{application.Datacenter}-{number % grains}";
}
