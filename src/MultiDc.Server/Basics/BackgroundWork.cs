namespace MultiDc.Server.Basics;

/// <summary>What a pump has started and does not wait for, until it ends. Only the pump's own turns use it.</summary>
internal sealed class BackgroundWork
{
    private readonly List<Task> tasks = [];

    public void Add(Task task)
    {
        tasks.RemoveAll(static task => task.IsCompleted);
        tasks.Add(task);
    }

    public Task WhenAllAsync() => Task.WhenAll(tasks);
}
