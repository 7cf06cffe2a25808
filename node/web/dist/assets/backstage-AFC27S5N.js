import{a,b,c}from"./chunk-XK3VEX3H.js";import"./chunk-DO2LPQBM.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
