import{Ea as r,Fa as o}from"./chunk-2HEQOGC3.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
