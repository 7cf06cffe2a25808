import{a}from"./chunk-DAROXF7M.js";import"./chunk-K3OJ3HVK.js";import"./chunk-HBKMJS6O.js";export{a as notificationsOf};
