import{a}from"./chunk-DR33P3HX.js";import"./chunk-342ZZRY4.js";import"./chunk-R3TUWWBN.js";export{a as notificationsOf};
