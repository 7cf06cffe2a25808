import{a}from"./chunk-5HKDIZW7.js";import"./chunk-BOHMF3D4.js";import"./chunk-RBW4NOWH.js";export{a as notificationsOf};
