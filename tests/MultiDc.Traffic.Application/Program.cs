using MultiDc.Traffic.Application;

var builder = WebApplication.CreateSlimBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.UseOrleans(static silo => silo.UseMultiDcApplication("shop"));
await using var app = builder.Build();

app.MapPut("/orders/{id}", static (string id, int lines, IGrainFactory grains) => grains.GetGrain<IOrderGrain>(id).ReplaceAsync(lines));
app.MapPost("/orders/{id}/change", static (string id, IGrainFactory grains) => grains.GetGrain<IOrderGrain>(id).ChangeQuantityAsync());
app.MapGet("/orders/{id}/cluster", static (string id, IGrainFactory grains) => grains.GetGrain<IOrderGrain>(id).GetClusterAsync());
await app.RunAsync();
