import{Ea as r,Fa as o}from"./chunk-R3TUWWBN.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
